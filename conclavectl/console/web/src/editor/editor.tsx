import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { bracketMatching, type Language, syntaxHighlighting } from "@codemirror/language";
import { type Diagnostic, lintGutter, setDiagnostics } from "@codemirror/lint";
import { openSearchPanel, SearchQuery, search, searchKeymap, setSearchQuery } from "@codemirror/search";
import { EditorState } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { ConfigProblem } from "../api/types";
import { Icon } from "../ui/icon";
import { lineSplitting, styleOf, textOf } from "./text_style";

const NONCE = document.querySelector<HTMLMetaElement>("meta[name=csp-nonce]")?.content ?? "";

/** The search panel drops the `literal` setting, and would read the \n in C:\new as a line break. */
const KEEP_SEARCH_LITERAL = EditorState.transactionExtender.of(({ effects }) => {
  const query: SearchQuery | undefined = effects.find((effect) => effect.is(setSearchQuery))?.value;
  return query ? { effects: setSearchQuery.of(new SearchQuery({ ...query, literal: !query.regexp })) } : null;
});

interface EditorProps {
  label: string;
  text: string;
  language?: Language;
  problems?: ConfigProblem[];
  autofocus?: boolean;
  /** Without it, the text is read-only. */
  onChange?: (text: string) => void;
}

function createState({ label, text, language, onChange }: EditorProps, changed: (text: string) => void): EditorState {
  const style = styleOf(text);
  return EditorState.create({
    doc: text.slice(style.bom.length),
    extensions: [
      EditorView.cspNonce.of(NONCE),
      EditorView.contentAttributes.of({ "aria-label": label }),
      EditorState.readOnly.of(!onChange),
      EditorView.lineWrapping,
      lineSplitting(style),
      lineNumbers(),
      onChange ? lintGutter() : [],
      highlightSpecialChars({ addSpecialChars: /[\p{Cf}]/u }),
      history(),
      search({ top: true, literal: true, scrollToMatch: (match) => EditorView.scrollIntoView(match, { yMargin: 64 }) }),
      KEEP_SEARCH_LITERAL,
      bracketMatching(),
      // Tab is not bound, so that it moves the focus out of the editor.
      keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap]),
      language ?? [],
      syntaxHighlighting(classHighlighter),
      EditorView.updateListener.of((update) => {
        if (update.docChanged) changed(textOf(update.state, style));
      }),
    ],
  });
}

function diagnostics({ doc }: EditorState, problems: ConfigProblem[]): Diagnostic[] {
  return problems.flatMap(({ line, message }) => {
    if (line === null) return [];
    const { from, to, text } = doc.line(Math.max(1, Math.min(line, doc.lines)));
    return { from: Math.min(to, from + text.length - text.trimStart().length), to, severity: "error", message };
  });
}

/** Give it a `key` for each document, so that undo does not cross from one to another. */
export function Editor(props: EditorProps) {
  const parent = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>();
  const latest = useRef(props);
  latest.current = props;
  const shown = useRef<EditorProps & { marked?: string }>();

  useLayoutEffect(() => {
    const created = new EditorView({ parent: parent.current ?? undefined, state: create() });
    view.current = created;
    if (latest.current.autofocus) created.focus();
    return () => created.destroy();
  }, []);

  function create(): EditorState {
    const current = { ...latest.current };
    shown.current = current;
    return createState(current, (text) => {
      current.text = text;
      latest.current.onChange?.(text);
    });
  }

  useLayoutEffect(() => {
    const editor = view.current;
    const old = shown.current;
    if (!editor || !old) return;
    if (old.text !== props.text || old.language !== props.language || !old.onChange !== !props.onChange) {
      const state = create();
      const anchor = Math.min(editor.state.selection.main.head, state.doc.length);
      editor.setState(state.update({ selection: { anchor } }).state);
    }
    const marked = JSON.stringify(props.problems ?? []);
    if (shown.current && marked !== (shown.current.marked ?? "[]")) {
      shown.current.marked = marked;
      editor.dispatch(setDiagnostics(editor.state, diagnostics(editor.state, props.problems ?? [])));
    }
  });

  return (
    <div class={props.onChange ? "editor editable" : "editor"}>
      <button
        type="button"
        class="button small editor-search"
        aria-label="Search"
        title="Search"
        onClick={() => view.current && openSearchPanel(view.current)}
      >
        <Icon name="search" />
      </button>
      <div ref={parent} />
    </div>
  );
}
