// The browser's side of the checkout. A payment attempt is a payment method and an idempotency key. Repeated clicks,
// page reloads and retries after a network failure all reuse the attempt's key, so they lead to one payment.
// Choosing another method starts a new attempt, with a new key.

const main = document.querySelector("main");
const [form, card] = main.querySelectorAll("form");
const message = main.querySelector("[role=status]");
const link = main.querySelector("a");
const code = main.querySelector("img");

// The attempt is kept in localStorage until it has a final result, so that it survives a reload and other tabs can see
// it.
const attempt = {
  get: () => JSON.parse(localStorage.getItem("attempt") ?? "{}"),
  begin: (way) => localStorage.setItem("attempt", JSON.stringify({ way, key: randomKey() })),
  end: () => localStorage.removeItem("attempt"),
};

const randomKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16)).join("-");

let latest; // the AbortController of the latest call of follow

form.addEventListener("submit", (event) => {
  event.preventDefault();
  if (attempt.get().way !== form.way.value) {
    attempt.begin(form.way.value);
    main.dataset.state = "new"; // hide the old QR code, so that nobody scans it
  }
  say("asking");
  follow(true);
});

// Resume the attempt when the page is reopened, and when the buyer changes it in another tab.
const resume = () => {
  form.way.value = attempt.get().way ?? form.way.value;
  follow();
};
resume();
addEventListener("storage", resume);
// Check the order at once when the network is back, and when the buyer returns from the wallet app.
addEventListener("online", () => follow());
addEventListener("focus", () => follow());

// follow sends the stored payment attempt to the shop, and polls the order until it has a result. A new call cancels
// the previous one.
async function follow(clicked = false) {
  latest?.abort();
  const { signal } = (latest = new AbortController());
  let payment;
  while (!signal.aborted) {
    let pause = 2;
    try {
      const { way, key } = attempt.get();
      if (way && !payment) {
        payment = await ask("pay", { method: "POST", headers: { "Idempotency-Key": key }, body: new URLSearchParams({ way }), signal });
        payment.ends = performance.now() + 1000 * payment.left; // NaN if the expiry is unknown
        if (clicked && payment.state === "open") location.assign(payment.link);
        if (clicked && payment.sheet && !(payment.left < 0)) {
          clicked = false;
          openSheet(payment.sheet);
        }
      }
      const order = await ask(`order?charge=${payment?.charge ?? ""}`, { signal });
      if ((order.state === "failed" && payment.code) || (!order.state && performance.now() > payment?.ends)) {
        attempt.begin(way); // the QR code or link has expired, so get a new one
        payment = undefined;
      } else {
        const result = { state: "new", ...payment, ...order };
        show(result, way);
        if (["shipped", "refunding", "returning", "held", "unknown"].includes(result.state)) {
          attempt.end(); // the buyer has paid, but a refund or a second payment may still follow
        } else if (result.state === "confirming") {
          // Keep the attempt, because the buyer can go on with it if the debit fails.
        } else if (!way) {
          return;
        } else if (!["scan", "open", "card", "jsapi"].includes(result.state)) {
          return attempt.end();
        }
      }
    } catch (problem) {
      if (signal.aborted) return;
      if (!main.classList.contains("ended")) say(problem instanceof Response ? "asking" : "offline");
      pause = Number(problem.headers?.get("Retry-After") ?? pause);
    }
    await new Promise((done) => setTimeout(done, 1000 * (pause + Math.random())));
  }
}

// ask returns the shop's response, or throws if the same request has to be retried.
async function ask(path, options) {
  const answer = await fetch(path, options);
  if (!answer.ok) throw answer;
  return answer.json();
}

function show(result, way) {
  main.dataset.state = result.state;
  // An outcome replaces the payment form. page.html has one element for each.
  const outcomes = Array.from(main.querySelectorAll("[data-for]"));
  for (const each of outcomes) each.toggleAttribute("hidden", each.dataset.for !== result.state);
  main.classList.toggle("ended", outcomes.some((each) => each.dataset.for === result.state));
  for (const each of main.querySelectorAll("[data-extra]")) {
    each.toggleAttribute("hidden", each.getAttribute("data-extra") !== result.extra);
  }
  main.querySelector("#order").textContent = result.order ?? "";
  main.querySelector("#duplicates").textContent = result.duplicates ?? "";
  takeCard(result.secret);
  link.href = result.link ?? "";
  link.target = result.code ? "_blank" : "";
  code.src = result.code ? `data:image/png;base64,${result.code}` : "data:,";
  say(result.state === "scan" ? way : result.state);
}

let isSheetOpen = false;

// openSheet asks WeChat to show its payment sheet above the page, once however often the buyer has tapped. What the
// sheet reports proves nothing, so the page goes on polling the order.
async function openSheet(parameters) {
  if (isSheetOpen) return;
  isSheetOpen = true;
  if (!window["WeixinJSBridge"]) await new Promise((done) => document.addEventListener("WeixinJSBridgeReady", done));
  window["WeixinJSBridge"].invoke("getBrandWCPayRequest", parameters, () => (isSheetOpen = false));
}

// takeCard shows Stripe's card form. A declined card does not end the attempt, so the buyer can try another.
async function takeCard(secret = "") {
  if (card.dataset.secret === secret) return;
  card.dataset.secret = secret;
  if (!secret) return;
  if (!window["Stripe"]) {
    const script = document.createElement("script");
    script.src = card.dataset.script;
    script.onerror = () => delete card.dataset.secret; // the next poll of the order tries to load it again
    await new Promise((done) => {
      script.onload = done;
      document.head.append(script);
    });
  }
  const stripe = window["Stripe"](card.dataset.key);
  const elements = stripe.elements({ clientSecret: secret });
  elements.create("payment").mount("#card div");
  card.onsubmit = async (event) => {
    event.preventDefault();
    const { error } = await stripe.confirmPayment({ elements, confirmParams: { return_url: location.origin + "/" } });
    card.querySelector("p").textContent = error.message;
  };
}

// say shows the status message with the given name. The texts are in data attributes in page.html. An unchanged text
// is not set again, so that screen readers do not repeat it.
function say(what) {
  const text = message.dataset[what] ?? "";
  if (message.textContent !== text) message.textContent = text;
}
