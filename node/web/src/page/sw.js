// The service worker. Phones show notifications only through one. It caches nothing, and has no connection to the node.

const worker = /** @type {any} The types of workers and of windows exclude each other. */ (self);

/** @param {string} key The notification's tag. */
async function bringPageForward(key) {
  const pages = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true });
  const page = pages.find((/** @type {{ url: string }} */ { url }) => url.startsWith(worker.registration.scope));
  page?.postMessage(key);
  await page?.focus();
}

worker.oninstall = () => worker.skipWaiting();
worker.onnotificationclick = (/** @type {{ notification: Notification, waitUntil: (work: Promise<void>) => void }} */ event) => {
  event.notification.close();
  event.waitUntil(bringPageForward(event.notification.tag));
};
