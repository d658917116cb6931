// An editor for YAML. Import it only when it is needed, because its library is large.

import { EditorState, EditorView, HighlightStyle, defaultKeymap, highlightActiveLine, history, historyKeymap } from "./lib-editor.js";
import { keymap, lineNumbers, setDiagnostics, syntaxHighlighting, tags, yaml } from "./lib-editor.js";

const theme = EditorView.theme({
  "&": { height: "100%", color: "var(--text)", fontSize: ".86rem" },
  "&.cm-focused": { outline: "none" }, // the host has the outline
  ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.5" },
  ".cm-content": { caretColor: "var(--text)" },
  ".cm-gutters": { background: "var(--sunk)", color: "var(--quiet)", border: "0" },
  ".cm-activeLine": { background: "var(--page)" },
  ".cm-tooltip": { background: "var(--surface)", color: "var(--text)", border: "1px solid var(--edge)" },
  // The library's underline is an image, which the Content-Security-Policy forbids.
  ".cm-lintRange-error": { backgroundImage: "none", backgroundColor: "var(--bad-soft)", textDecoration: "underline wavy var(--bad)" },
});

const colours = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--accent)" }, { tag: tags.string, color: "var(--good)" }, { tag: tags.comment, color: "var(--quiet)", fontStyle: "italic" },
]);

/**
 * editor fills an element with an editor. Tab isn't bound, so it moves the focus.
 * @param {Element} host @param {{text: string, label: string, changed: () => void, submit: () => void}} options
 */
export function editor(host, { text, label, changed, submit }) {
  const root = host.attachShadow({ mode: "open" }); // there, the library's styles are constructed sheets, which the policy allows
  const view = new EditorView({
    root, parent: root,
    state: EditorState.create({
      doc: text,
      extensions: [
        lineNumbers(), highlightActiveLine(), history(), yaml(), syntaxHighlighting(colours), theme,
        keymap.of([{ key: "Mod-Enter", run: () => (submit(), true) }, ...defaultKeymap, ...historyKeymap]),
        EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }), EditorView.updateListener.of(update => update.docChanged && changed()),
      ],
    }),
  });
  const span = n => {
    const line = view.state.doc.line(Math.max(1, Math.min(n, view.state.doc.lines)));
    return { from: line.to - line.text.trimStart().length, to: line.to };
  };
  return {
    text: () => view.state.doc.toString(),
    mark: errors => view.dispatch(setDiagnostics(view.state, errors.map(e => ({ ...span(e.line), severity: "error", message: e.detail })))),
    show(line) {
      view.dispatch({ selection: { anchor: span(line).from }, effects: EditorView.scrollIntoView(span(line).from, { y: "center" }) });
    },
    focus: () => view.focus(),
    close: () => view.destroy(),
  };
}
