import { EditorState, type Extension } from "@codemirror/state";

/** The properties of a text that the editor hides and restores. */
export interface TextStyle {
  bom: string;
  /** With "mixed", only LF separates lines, and each CR is a visible character. */
  endings: "LF" | "CRLF" | "mixed";
}

export function styleOf(text: string): TextStyle {
  const bom = text.startsWith("\uFEFF") ? "\uFEFF" : "";
  if (!text.includes("\r")) return { bom, endings: "LF" };
  return { bom, endings: /[\r\n]/.test(text.replaceAll("\r\n", "")) ? "mixed" : "CRLF" };
}

export function lineSplitting(style: TextStyle): Extension {
  return style.endings === "mixed" ? EditorState.lineSeparator.of("\n") : [];
}

export function textOf(state: EditorState, style: TextStyle): string {
  return style.bom + state.doc.sliceString(0, state.doc.length, style.endings === "CRLF" ? "\r\n" : "\n");
}
