// Keeps a page current, and shows its age when that fails. Links and forms work without this script.

/** @type {(id: string) => HTMLElement} */
const byID = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

const oldAfter = Number(document.body.dataset.old);
// Date.now goes on while the machine sleeps; performance.now may not.
let asOf = Date.now() - Number(document.body.dataset.age);
let lastEvent = Date.now();
let nextAttempt = 0;
let failures = 0;
let paused = false;
/** @type {EventSource | undefined} */
let stream;
/** @type {(released: true) => void} */
let releaseSlot = () => {};
// A browser allows six connections to a host. Streams must leave some for pages and actions.
const streamSlots = 4;

/**
 * Nodes with the same key stand for the same thing. So a link never changes its target while it has the focus.
 * @type {(node: Node) => string}
 */
const keyOf = (node) =>
  node instanceof Element ? [node.nodeName, node.id, node.getAttribute('href'), node.getAttribute('name')].join() : node.nodeName;

/**
 * Makes a node equal to its next version. What is unchanged stays in place, with its focus, selection and typed text.
 * @param {Node} node
 * @param {Node} next
 * @returns {void}
 */
function morph(node, next) {
  if (node.isEqualNode(next)) return;
  if (!(node instanceof Element && next instanceof Element)) {
    node.nodeValue = next.nodeValue;
    return;
  }
  if (node instanceof HTMLDetailsElement) next.toggleAttribute('open', node.open);
  for (const name of node.getAttributeNames()) if (!next.hasAttribute(name)) node.removeAttribute(name);
  for (const {name, value} of next.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);

  const unused = new Map([...node.childNodes].map((child) => [child, keyOf(child)]));
  const children = [...next.childNodes].map((wanted) => {
    const wantedKey = keyOf(wanted);
    for (const [child, key] of unused) {
      if (key !== wantedKey) continue;
      unused.delete(child);
      morph(child, wanted);
      return child;
    }
    return wanted;
  });
  for (const child of unused.keys()) child.remove();
  children.forEach((child, i) => {
    if (node.childNodes[i] !== child) node.insertBefore(child, node.childNodes[i] ?? null);
  });
}

/** @type {(html: string) => void} */
const show = (html) => {
  const live = byID('live');
  const next = /** @type {HTMLElement} */ (live.cloneNode());
  const focused = document.activeElement;
  next.innerHTML = html;
  morph(live, next);
  if (!focused || focused === document.activeElement) return;
  // The element has moved, or is gone.
  const twin = focused.isConnected ? focused : [...live.querySelectorAll('[href], [id]')].find((e) => keyOf(e) === keyOf(focused));
  if (twin instanceof HTMLInputElement && focused instanceof HTMLInputElement) twin.value = focused.value;
  /** @type {HTMLElement} */ (twin ?? byID('main')).focus({preventScroll: true});
};

/** @returns {void} */
function connect() {
  lastEvent = Date.now();
  stream = new EventSource(location.pathname + location.search);
  stream.onerror = retryLater;
  stream.addEventListener('message', keepOrClose, {once: true});
  stream.onmessage = (message) => {
    /** @type {{age: number, html?: string}} */
    const event = JSON.parse(message.data);
    if (event.html) show(event.html);
    lastEvent = Date.now();
    asOf = lastEvent - event.age;
    failures = 0;
    update();
  };
}

/**
 * Keeps the stream open if one of the slots that all tabs share is free. Otherwise the tab polls: it takes one event from each stream.
 * @returns {Promise<void>}
 */
async function keepOrClose() {
  const opened = stream;
  const released = new Promise((resolve) => (releaseSlot = resolve));
  for (let slot = 0; slot < streamSlots; slot++) {
    if (await navigator.locks?.request(`stream-${slot}`, {ifAvailable: true}, (lock) => lock && released)) return;
  }
  if (stream !== opened) return;
  disconnect();
  nextAttempt = Date.now() + 500;
}

/** @returns {void} */
function disconnect() {
  releaseSlot(true);
  stream?.close();
  stream = undefined;
}

/** @returns {void} */
function retryLater() {
  disconnect();
  nextAttempt = Date.now() + Math.min(15000, 500 * 2 ** failures++) * (0.5 + Math.random() / 2);
}

/**
 * Opens or closes the stream, and shows the age. Hidden tabs have no stream.
 * @returns {void}
 */
function update() {
  if (paused || document.hidden) disconnect();
  else if (stream && Date.now() - lastEvent > 2 * oldAfter) retryLater();
  else if (!stream && Date.now() >= nextAttempt) connect();

  const age = Date.now() - asOf;
  const [unit, size] = age < 120e3 ? ['second', 1e3] : age < 7200e3 ? ['minute', 60e3] : ['hour', 3600e3];
  document.body.classList.toggle('old', age > oldAfter);
  byID('age').hidden = age <= oldAfter && !paused;
  byID('age-value').textContent = Math.floor(age / size).toLocaleString(document.documentElement.lang, {style: 'unit', unit});
  byID('age-paused').hidden = !paused;
  byID('age-lost').hidden = paused || failures === 0;
}

if ('live' in document.body.dataset) {
  const pause = byID('pause');
  pause.hidden = false;
  pause.onclick = () => {
    paused = !paused;
    pause.textContent = pause.dataset[paused ? 'resume' : 'pause'] ?? '';
    update();
  };
  document.addEventListener('visibilitychange', update);
  setInterval(update, 500);
  update();
}

// A double click must not post twice.
let submitted = 0;
document.getElementById('confirmation')?.addEventListener('submit', (event) => {
  if (Date.now() - submitted < 15000) return event.preventDefault();
  submitted = Date.now();
  byID('confirm').ariaBusy = 'true';
});

// The back button restores a confirmation from memory, with its old plan and its used button. A reload could repeat a POST.
window.addEventListener('pageshow', (event) => {
  if (event.persisted && document.getElementById('confirmation')) location.replace(location.pathname + location.search);
});

const zones = new Set([Intl.DateTimeFormat().resolvedOptions().timeZone, 'UTC', ...Intl.supportedValuesOf('timeZone')]);
byID('zones').append(...[...zones].map((zone) => new Option(zone)));

export {};
