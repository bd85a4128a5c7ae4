// Loads the page again if a part of it is lost on the way. The files that have arrived are in the browser's cache, so
// each attempt gets further. The node puts this script into the page itself, and a comment at the page's end.
{
  const STALLED_MS = 20000;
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
    if (document.body) document.body.textContent = 'The connection broke while Decury was loading. Trying again …';
    reload();
  }, 1000);
}
