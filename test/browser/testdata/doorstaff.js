// Uses the page of a door as staff do. Each function returns the result that the screen shows next.
{
  const newest = () => document.querySelector('.round > li');
  const numberOf = (result) => result?.querySelector('.facts').textContent.match(/Scan \d+/)[0];

  const resultOf = (act) => new Promise((resolve) => {
    const [before, time, began] = [numberOf(newest()), Date.now(), performance.now()];
    const observer = new MutationObserver(() => {
      const result = newest();
      const title = result?.querySelector('.word').textContent;
      if (result && numberOf(result) !== before && !['Checking', 'Undoing'].includes(title)) {
        observer.disconnect();
        const canUndo = result.querySelector('[data-do=undo]') !== null;
        resolve({title, time, canUndo, milliseconds: performance.now() - began});
      }
    });
    observer.observe(document.querySelector('.round'), {subtree: true, childList: true, characterData: true});
    act();
  });

  window.scanAs = (direction, code) => {
    document.querySelector(`[name=direction][value=${direction}]`).click();
    return resultOf(() => {
      const field = document.getElementById('code');
      field.value = code;
      field.form.requestSubmit();
    });
  };

  window.undoNewest = () => resultOf(() => newest().querySelector('[data-do=undo]').click());
}
