import type { ConfigValue, Content } from "../api/types";
import { exactText, fromBase64, toBase64, utf8 } from "./bytes";

export const contentOfBytes = (bytes: Uint8Array): Content => exactText(bytes) ?? { base64: toBase64(bytes) };
export const contentOfValue = ({ text, base64 = "" }: ConfigValue): Content => text ?? { base64 };

export function bytesOf(content: Content): Uint8Array {
  return typeof content === "string" ? utf8(content) : fromBase64(content.base64);
}

/** Null stands for a value that does not exist. */
export function sameContent(a: Content | null, b: Content | null): boolean {
  return typeof a === "object" && typeof b === "object" ? a?.base64 === b?.base64 : a === b;
}
