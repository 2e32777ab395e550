// A user who presses whatever button there is, and a clock that can jump. Both outlast a reload.
{
  // jump moves the clock on, and runs the timers that are then due, as a device does when it wakes up.
  const [startTimer, stopTimer] = [setTimeout, clearTimeout];
  const timers = new Map();
  ahead += Number(sessionStorage.jumped ?? 0);
  window.setTimeout = (task, time = 0) => {
    const id = startTimer(() => timers.delete(id) && task(), time);
    timers.set(id, {task, at: Date.now() + time});
    return id;
  };
  window.clearTimeout = (id) => timers.delete(id) && stopTimer(id);
  window.jump = (milliseconds) => {
    ahead += milliseconds;
    sessionStorage.jumped = Number(sessionStorage.jumped ?? 0) + milliseconds;
    for (const [id, {task, at}] of [...timers]) {
      if (at <= Date.now() && timers.delete(id)) {
        task();
      }
    }
  };

  // reads counts the requests that the proxy never holds back.
  const realFetch = fetch;
  window.reads = 0;
  window.fetch = (url, init) => {
    const isRead = (init?.method ?? 'GET') === 'GET';
    reads += isRead;
    return realFetch(url, init).finally(() => (reads -= isRead));
  };

  // report returns what the page says about the last request.
  window.report = () => {
    const note = document.querySelector('[data-key="note outcome"]');
    const [title, text] = [note?.querySelector('b').textContent, note?.textContent.trim()];
    const kinds = {
      none: !note,
      refused: text?.includes('Nothing was changed'),
      unconfirmed: title?.startsWith('We could not confirm'),
      open: /^\w+ing /.test(title), // as in "Booking …" and "Waiting for confirmation."
      done: true,
    };
    return {kind: Object.keys(kinds).find((kind) => kinds[kind]), text};
  };

  // The user reads every report, however briefly it is shown, and doesn't forget a success.
  window.told = () => JSON.parse(sessionStorage.told ?? '{"kind":"none"}');
  new MutationObserver(() => {
    if (report().kind !== 'none' && told().kind !== 'done') {
      sessionStorage.told = JSON.stringify(report());
    }
  }).observe(document, {subtree: true, childList: true, characterData: true});

  // type fills the fields that the page has. It chooses a file once for each time that the page is loaded.
  let hasFile = false;
  window.type = (fields) => {
    for (const [selector, value] of Object.entries(fields)) {
      const field = document.querySelector(selector);
      if (field?.type === 'file' && !hasFile && !document.querySelector('.note.blocks')) {
        const files = new DataTransfer();
        files.items.add(new File([value], 'file.csv'));
        field.files = files.files;
        field.dispatchEvent(new Event('change', {bubbles: true}));
        hasFile = true;
      } else if (field && field.type !== 'file' && field.value !== value) {
        field.value = value;
        field.dispatchEvent(new Event(field.dataset.change ? 'change' : 'input', {bubbles: true}));
      }
    }
  };

  // step clicks the last control of a route that the page has, and reports whether that was the final one.
  window.step = (route, fields) => {
    if (told().kind === 'done') {
      return true;
    }

    type(fields);
    const selector = route.findLast((one) => document.querySelector(one));
    document.querySelector(selector)?.click();
    return selector === route.at(-1);
  };

  const read = async (path) => (await realFetch(`./v1/${path}`, {headers: JSON.parse(sessionStorage.dems)})).json();
  const all = (selector) => [...document.querySelectorAll(selector)];
  const seatsIn = (element) => [...element.textContent.matchAll(/(\d+) seats?\b/g)].reduce((sum, [, n]) => sum + Number(n), 0);
  const sum = (claims) => claims.reduce((total, {seats = 1}) => total + seats, 0);

  // Each of these returns the state that a view shows, and the one that the cluster has.
  window.states = {
    async events() {
      const {bookings, holds, waits} = await read(`customers/${JSON.parse(sessionStorage.dems)['Dems-User']}/bookings`);
      const shown = (selector) => all(selector).reduce((total, entry) => total + (seatsIn(entry) || 1), 0);
      return [
        [all('.ticket').map(({dataset}) => dataset.key), shown('.ticket'), shown('.order .steps, .holds .item'), shown('.waits .item')],
        [bookings.map(({eventType, eventID}) => `${eventType}/${eventID}`), sum(bookings), sum(holds ?? []), sum(waits ?? [])],
      ];
    },
    async city() {
      const {events} = await read('events');
      return [
        all('.entry').map((entry) => `${entry.value} ${entry.querySelector('.taken').textContent}`).sort(),
        events.map(({eventType, eventID, booked, capacity}) => `${eventType}/${eventID} ${booked}/${capacity}`).sort(),
      ];
    },
    async cluster() {
      const [{cities}, {leader}] = [await read('registry'), await read('cluster')];
      const text = document.querySelector('.topology')?.textContent;
      return [
        [document.querySelector('.node:has(.lead)')?.dataset.key, cities.filter(({name}) => text?.includes(name))],
        [leader, cities],
      ];
    },
  };
}
