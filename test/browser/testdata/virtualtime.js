// Stops the time of a page. pass(milliseconds) moves it on, and lets each request finish before the next timer fires.
// requests lists what the page has fetched, with the virtual time.
{
  const [startTimer, realFetch] = [setTimeout, fetch];
  const breathe = () => new Promise((resolve) => startTimer(resolve, 4));
  const timers = new Map();
  const epoch = Date.now();
  let [now, lastID, underWay] = [0, 0, 0];

  performance.now = () => now;
  Date.now = () => epoch + now;
  window.setTimeout = (task, time = 0) => {
    timers.set(++lastID, {task, at: now + Math.max(time, 0)});
    return lastID;
  };
  window.clearTimeout = (id) => timers.delete(id);

  window.requests = [];
  let [sent, lastAnswered, taken] = [0, 0, 0];
  window.takeRequests = () => requests.slice(taken, taken = requests.length);
  window.fetch = async (url, init) => {
    const {method = 'GET', headers: asked, body} = init ?? {};
    const request = {url: String(url), method, headers: asked, body, at: now, number: sent++, sentAfter: lastAnswered};
    requests.push(request);
    underWay++;
    try {
      const response = await realFetch(url, init);
      const [text, headers] = [await response.text(), new Headers(response.headers)];
      Object.assign(request, {status: response.status, bytes: Number(headers.get('Content-Length')) + [...headers].join().length});
      headers.set('Date', new Date().toUTCString()); // the server's clock is the virtual one, too
      return new Response(text || null, {status: response.status, headers});
    } finally {
      underWay--;
      lastAnswered = Math.max(lastAnswered, request.number + 1);
    }
  };

  // A response can lead to another request, so the page has settled only when a pause has brought none.
  let settled = 0;
  const settle = async () => {
    for (let turn = 0; turn < 20; turn++) {
      await null;
    }
    while (underWay > 0 || settled < requests.length) {
      settled = underWay > 0 ? -1 : requests.length;
      await breathe();
    }
  };

  // skip is for an absence that a test need not play through. The timers keep the time that they have left.
  window.skip = (milliseconds) => {
    now += milliseconds;
    timers.forEach((timer) => (timer.at += milliseconds));
  };

  window.pass = async (milliseconds) => {
    const end = now + milliseconds;
    for (;;) {
      await settle();
      const [id, next] = [...timers].reduce((first, one) => one[1].at < first[1].at ? one : first, [0, {at: Infinity}]);
      if (next.at > end) {
        break;
      }
      timers.delete(id);
      now = next.at;
      next.task();
    }
    now = end;
  };
}
