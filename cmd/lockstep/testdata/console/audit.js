// Finds accessibility problems on the current page: controls without a name, images without
// alternative text, skipped heading levels, duplicate ids, and low contrast (WCAG 2.2, 1.4.3:
// at least 4.5, or 3 for large text).
(() => {
  const wrong = [], all = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility());
  const tell = (e, what) => wrong.push(`${e.outerHTML.slice(0, 120)}: ${what}`);

  const text = id => document.getElementById(id)?.textContent ?? "";
  const nameOf = e => (e.getAttribute("aria-label") ?? "") + (e.getAttribute("aria-labelledby") ?? "").split(" ").map(text).join("")
    + [...(e.labels ?? [])].map(l => l.textContent).join("") + (/^(BUTTON|A|SUMMARY)$/.test(e.tagName) ? e.textContent + (e.querySelector("img")?.alt ?? "") : "");
  for (const e of all("button, a, input, select, textarea, summary, dialog, nav, [role=region], [tabindex='0'], [role=img]")) if (!nameOf(e).trim()) tell(e, "has no name");
  for (const e of all("img:not([alt]), svg:not([role=img]):not([aria-hidden])")) tell(e, "is a picture without words");
  for (const e of all("th:not([scope])")) tell(e, "does not say what it is the head of");

  const levels = all("main h1, main h2, main h3").map(e => Number(e.tagName[1]));
  if (levels[0] !== 1 || levels.filter(l => l === 1).length !== 1 || levels.some((l, i) => l > (levels[i - 1] ?? 0) + 1)) wrong.push(`headings are of the levels ${levels}`);
  const ids = [...document.querySelectorAll("[id]")].map(e => e.id);
  for (const id of ids.filter((id, i) => ids.indexOf(id) !== i)) wrong.push(`the id ${id} stands twice`);
  if (document.documentElement.scrollWidth > innerWidth) wrong.push(`the page is ${document.documentElement.scrollWidth} wide, and the window ${innerWidth}`);

  const parts = colour => colour.match(/[\d.]+/g).map(Number);
  const light = colour => parts(colour).slice(0, 3).map(c => c / 255).map(c => c <= .04045 ? c / 12.92 : ((c + .055) / 1.055) ** 2.4).reduce((sum, c, i) => sum + c * [.2126, .7152, .0722][i], 0);
  const behind = e => {
    for (; e; e = e.parentElement) if ((parts(getComputedStyle(e).backgroundColor)[3] ?? 1) > 0) return getComputedStyle(e).backgroundColor;
    return "rgb(255, 255, 255)";
  };
  for (const e of all("body *")) {
    if (e.closest("svg, :disabled, option") || ![...e.childNodes].some(n => n.nodeType === Node.TEXT_NODE && n.data.trim())) continue;
    const style = getComputedStyle(e), [a, b] = [light(style.color), light(behind(e))].sort((a, b) => b - a), size = parseFloat(style.fontSize);
    const contrast = (a + .05) / (b + .05), least = size >= 24 || size >= 18.66 && style.fontWeight >= 700 ? 3 : 4.5;
    if (contrast < least) tell(e, `its text has a contrast of ${contrast.toFixed(1)}: ${style.color} on ${behind(e)}`);
  }
  return wrong;
})()
