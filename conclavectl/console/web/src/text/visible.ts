import type { EncodedKey } from "../api/types";
import { exactText, hexByte, keyBytes } from "./bytes";

/** Control, format (including bidirectional) and line separator characters. The group makes split() keep them. */
export const INVISIBLE = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/gu;

const SHORT_ESCAPES: Record<string, string> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

export function escapeCharacter(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  return SHORT_ESCAPES[character] ?? (code < 0x80 ? `\\x${hexByte(code)}` : `\\u{${code.toString(16)}}`);
}

export const visible = (text: string): string => text.replace(INVISIBLE, escapeCharacter);

/** For display only. In a key that is not UTF-8, the bytes outside ASCII become escapes. */
export function keyText(key: EncodedKey): string {
  const bytes = keyBytes(key);
  const show = (byte: number) => (byte < 0x80 ? String.fromCharCode(byte) : `\\x${hexByte(byte)}`);
  return exactText(bytes) ?? Array.from(bytes, show).join("");
}

/** Quotes an argument of a suggested command, so that pasting it into a shell runs nothing else. */
export function shellWord(text: string): string {
  return /^[\w/][\w./:@-]*$/.test(text) ? text : `'${visible(text).replaceAll("'", "'\\''")}'`;
}
