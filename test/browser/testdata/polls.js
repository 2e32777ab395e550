// Makes the console poll sooner, unless a test sets window.keepsPace. A poll's timer is recognised by its fractional
// delay, which comes from random jitter. A delay of more than 5 s becomes 500 ms, and any other is limited to 800 ms.
// Pauses before a retry have jitter too, and count as polls. A deadline must have a whole number of milliseconds.
// pollNow() runs the waiting polls immediately.
{
  const [start, clear] = [setTimeout, clearTimeout];
  const polls = new Map(); // the task of each waiting poll, by the ID of its timer

  const run = (id) => {
    const task = polls.get(id);
    polls.delete(id);
    clear(id);
    task?.(); // an earlier poll may have cleared this one
  };

  window.setTimeout = (task, time = 0) => {
    if (window.keepsPace || Number.isInteger(time)) {
      return start(task, time);
    }
    const id = start(() => run(id), Math.min(time, time > 5000 ? 500 : 800));
    polls.set(id, task);
    return id;
  };

  window.clearTimeout = (id) => {
    polls.delete(id);
    clear(id);
  };

  window.pollNow = () => [...polls.keys()].forEach(run);
}
