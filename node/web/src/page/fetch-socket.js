// Stands in for a WebSocket that a browser or a proxy does not let through. `fetch_socket.rs` describes the requests.

/** Messages leave together up to this length, which is below the node's limit in any encoding. */
const BATCH_MAX = 65536;
/** The code of a WebSocket that has broken. */
const BROKEN = 1006;

export class FetchSocket {
  /** @type {(() => void) | null} */
  onopen = null;
  /** @type {((event: { data: string }) => void) | null} */
  onmessage = null;
  /** @type {((event: { code: number, reason: string }) => void) | null} */
  onclose = null;

  #url;
  #id = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join('');
  #controller = new AbortController();
  /** @type {string[]} */
  #unsent = [];
  #posts = 0;
  #isPosting = false;

  /** @param {URL} url */
  constructor(url) {
    this.#url = url;
    this.#read().catch(() => {}).then(() => this.#end(BROKEN, ''));
  }

  /** @param {string} message */
  send(message) {
    this.#unsent.push(message);
    if (!this.#isPosting) this.#post().catch(() => this.#end(BROKEN, ''));
  }

  close() {
    this.#controller.abort();
  }

  /** @type {(headers: Record<string, string>, more?: RequestInit) => Promise<Response>} */
  #fetch(headers, more) {
    const signal = this.#controller.signal;
    // Under the page's own referrer policy, some browsers send `Origin: null`.
    return fetch(this.#url, { ...more, headers: { ...headers, 'Decury-Socket': this.#id }, cache: 'no-store', referrerPolicy: 'same-origin', signal });
  }

  async #read() {
    const response = await this.#fetch({});
    const reader = response.ok ? response.body?.getReader() : undefined;
    const decoder = new TextDecoder();
    let rest = '';
    for (let part = await reader?.read(); part?.value; part = await reader?.read()) {
      const lines = (rest + decoder.decode(part.value, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) this.#receive(line);
    }
  }

  /** @param {string} line */
  #receive(line) {
    // No event has this field, and a quotation mark in a text is escaped.
    const { socket, code, reason } = line.includes('"socket":"') ? JSON.parse(line) : { socket: '', code: 0, reason: '' };
    if (socket === 'open') this.onopen?.();
    else if (socket === 'ping') this.send('{}');
    else if (socket === 'close') this.#end(code, reason);
    else this.onmessage?.({ data: line });
  }

  /** One request is on its way at a time, so that the messages keep their order. */
  async #post() {
    this.#isPosting = true;
    while (this.#unsent.length > 0) {
      let body = this.#unsent.shift() ?? '';
      while (this.#unsent.length > 0 && body.length + this.#unsent[0].length < BATCH_MAX) body += `\n${this.#unsent.shift()}`;
      const { ok, status } = await this.#fetch({ 'Decury-Post': `${this.#posts++}` }, { method: 'POST', body });
      // After 410, the open answer is about to say why the node has closed the socket.
      if (status === 410) return;
      if (!ok) throw new Error(`refused with ${status}`);
    }
    this.#isPosting = false;
  }

  /** @type {(code: number, reason: string) => void} */
  #end(code, reason) {
    if (this.#controller.signal.aborted) return;
    this.close();
    this.onclose?.({ code, reason });
  }
}
