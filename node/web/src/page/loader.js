// Follows the user's choice of a language, before the page loads in another one.
try {
  const ITEM = 'decury/language';
  const address = new URL(location.href);
  const named = address.searchParams.get('lang');
  const chosen = localStorage.getItem(ITEM);
  if (named !== null) localStorage.setItem(ITEM, named);
  if (named === null && chosen) {
    address.searchParams.set('lang', chosen);
    location.replace(address);
  }
} catch {
  // Without a storage, the address keeps the choice.
}

// Loads the page again if a part of it is lost on the way. The files that have arrived are in the browser's cache, so
// each attempt gets further. The node puts this script into the page itself, and a comment at the page's end.
{
  const STALLED_MS = 20000;
  // The node translates the literal, as in language.js.
  const t = String;
  let hasFailed = false;
  let files = 0;
  let progressAt = Date.now();

  window.addEventListener('error', ({ target }) => {
    if (target instanceof Element && target.matches('script, [rel=stylesheet]')) hasFailed = true;
  }, true);

  const reload = async () => {
    // Without the node, the browser would show its own error, and stay there.
    const answer = await fetch('.', { method: 'HEAD', cache: 'no-store' }).catch(() => null);
    if (answer && answer.ok) location.reload();
    setTimeout(reload, answer && answer.ok ? STALLED_MS : 1000);
  };

  const timer = setInterval(() => {
    const arrived = performance.getEntriesByType('resource').length;
    if (arrived > files) progressAt = Date.now();
    files = arrived;
    const isComplete = document.readyState === 'complete';
    if (!isComplete && Date.now() - progressAt < STALLED_MS) return;
    clearInterval(timer);
    if (isComplete && !hasFailed && document.lastChild instanceof Comment) return;
    window.stop();
    if (document.body) document.body.textContent = t('The connection broke while Decury was loading. Trying again …');
    reload();
  }, 1000);
}
