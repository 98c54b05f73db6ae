// Shows the view that the address names: at once as the portal says it, and then as this browser has checked it.
import { action, save } from "../../console/page/actions.js";
import { h, nodes, quote } from "../../console/page/draw.js";
import { bill } from "./bill.js";
import { check } from "./checking.js";
import { recall, remember } from "./memory.js";
import { overview } from "./overview.js";
import { prefer, request, takeSecret } from "./server.js";
import { errorText, LANGUAGES, moment, setLanguage, t, worded } from "./texts.js";

/** @import { Holder, Provider } from "./server.js" */

// An overview with fewer bytes of proofs is loaded again every minute.
const REFRESHED_BYTES = 500_000;
const [header, view, footer] = ["header", "main", "footer"].map((tag) => /** @type {HTMLElement} */ (document.querySelector(tag)));

function load() {
  const [, number] = location.hash.match(/^#\/bills\/(\d+)$/) ?? [];
  return request(number ? `/bills/${number}` : "/overview").then((response) => response.json()).catch((error) => ({ error }));
}

const first = load();
/** @type {[Provider, Holder | Error]} */
const [provider, found] = await Promise.all([
  fetch("provider.json").then((response) => response.json()),
  request("").then((response) => response.json()).catch((error) => error),
]);
const holder = found instanceof Error ? null : found;
const wanted = navigator.languages.map((tag) => tag.slice(0, 2)).find((code) => code in LANGUAGES);
await setLanguage(holder?.preferences.language ?? wanted ?? provider.language);
let round = 0;

/** @param {string} language */
async function choose(language) {
  await setLanguage(language);
  frame();
  show();
  if (!holder) return;
  // Mails follow this choice. If it is not kept, the page still has it.
  await prefer({ language }).catch(() => null);
}

function frame() {
  const options = Object.entries(LANGUAGES).map(([value, name]) => h("option", { value, selected: value === document.documentElement.lang }, name));
  const select = h("select", { class: "push", "aria-label": t("language"), onchange: () => choose(select.value) }, options);
  header.replaceChildren(...nodes([provider.has_logo && h("img", { src: "logo", alt: "" }), h("a", { class: "brand", href: "#/" }, provider.name), select]));
  footer.replaceChildren(...nodes(holder && [
    h("h2", {}, t("trust.title")),
    h("p", {}, t("trust.text", { provider: provider.name })),
    h("p", {}, t("trust.fingerprint"), " ", h("code", { id: "fingerprint" }, holder.network)),
    h("p", {}, action(t("trust.genesis"), () => Promise.resolve(save(new Blob([holder.genesis]), "genesis.json")), "plain")),
    h("p", {}, t("link.expires", { time: moment(holder.expires) })),
  ]));
}

/** @param {string} title @param {unknown[]} more */
function fail(title, ...more) {
  document.title = provider.name;
  view.replaceChildren(h("div", { class: "notice bad", role: "alert" }, h("b", {}, title), more));
}

/**
 * Writes an answer for comparison, with only as many runs of a line as the portal lists.
 * @param {object} answer
 * @param {number | undefined} listed
 */
const canonical = (answer, listed) => JSON.stringify(answer, (key, value) => {
  if (key === "runs" && Array.isArray(value)) return value.map((runs) => runs.slice(0, listed));
  return value?.constructor === Object ? Object.fromEntries(Object.keys(value).sort().map((name) => [name, value[name]])) : value;
});

/** @param {{ answer?: object, failed?: string }} checked @param {object} answer @param {number | undefined} listed */
const isFalse = (checked, answer, listed) => checked.failed || checked.answer && canonical(checked.answer, listed) !== canonical(answer, listed);

/** @param {number} number */
async function checkedBill(number) {
  const { question, answer, proofs } = await (await worded(request(`/bills/${number}`))).json();
  if (proofs.packed && holder && isFalse(await check(question, proofs.packed, holder.genesis, {}), answer, question.runs)) throw new Error(t("mark.failed"));
  return answer;
}

async function show(loading = load()) {
  const own = (round += 1);
  const { error, question, answer, proofs, backed_up: backedUp } = await loading;
  if (own !== round) return;
  if (error || !holder) {
    const cause = error ?? found;
    const hint = cause.message === "unauthorized" ? t("link.ask", { provider: provider.name }) : h("a", { href: "#/", onclick: () => holder || location.reload() }, t("back"));
    return fail(errorText(cause), h("p", {}, hint));
  }
  const mark = h("span", { class: "verdict soft", role: "status" }, t(proofs.packed ? "mark.checking" : `mark.${proofs}`));
  function draw() {
    const context = { holder: /** @type {Holder} */ (holder), provider, mark, backedUp, checkedBill, reload: () => show() };
    view.replaceChildren(...nodes(question.ask === "bill" ? bill(answer, context) : overview(answer, context)));
    document.title = `${view.querySelector("h1")?.textContent} – ${provider.name}`;
  }
  draw();
  if (!proofs.packed) return;
  const seen = recall(holder.customer);
  const checked = await check(question, proofs.packed, holder.genesis, seen.logs);
  if (own !== round) return;
  if (isFalse(checked, answer, question.runs)) {
    return fail(t("mark.failed"), h("p", {}, t("mark.failed.next", { provider: provider.name })), checked.failed && h("p", { class: "soft" }, quote(checked.failed)));
  }
  if (checked.answer && (checked.changed || (seen.network ?? checked.network) !== checked.network)) {
    const goOn = () => (remember(holder.customer, { network: checked.network }), show());
    return fail(t("mark.changed"), h("p", {}, t("mark.changed.next", { provider: provider.name })), h("p", {}, action(t("mark.changed.accept"), goOn)));
  }
  if (checked.answer) remember(holder.customer, checked);
  Object.assign(answer, checked.answer);
  mark.className = checked.answer ? "verdict mark" : "verdict soft";
  const extent = answer.statement?.extras.length ? "mark.checked.extras" : "mark.checked";
  mark.textContent = t(checked.answer ? extent : "mark.unable", { provider: provider.name });
  if (question.ask === "overview" && proofs.packed.length < REFRESHED_BYTES) refresh(own);
}

/** Loads the view again after a minute, unless somebody is at work in it. @param {number} own */
function refresh(own) {
  setTimeout(async () => {
    if (own !== round) return;
    const isBusy = () => document.hidden || view.querySelector("form:focus-within, details[open]");
    const loaded = isBusy() ? null : await load();
    if (own !== round) return;
    if (!loaded || isBusy() || loaded.error && loaded.error.message !== "unauthorized") refresh(own);
    else show(loaded);
  }, 60_000);
}

addEventListener("hashchange", async () => {
  if (takeSecret()) return location.reload();
  view.replaceChildren(h("div", { class: "waits" }));
  await show();
  view.focus({ preventScroll: true });
});
frame();
show(first);
