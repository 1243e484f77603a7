import type { ConfigValue, Content } from "../api/types";
import { exactText, fromBase64, toBase64, utf8 } from "./bytes";

export const contentOfBytes = (bytes: Uint8Array): Content => exactText(bytes) ?? { base64: toBase64(bytes) };
export const contentOfValue = ({ text, base64 = "", encrypted = false }: ConfigValue): Content =>
  text ?? { base64, encrypted };

export function bytesOf(content: Content): Uint8Array {
  return typeof content === "string" ? utf8(content) : fromBase64(content.base64);
}

/** Marks an age file that is uploaded as NAME.age, as the backend marks a stored one. */
export function markEncrypted(name: string, content: Content): Content {
  const bytes = bytesOf(content);
  const start = /^(age-encryption\.org\/v1\n|\s*-----BEGIN AGE ENCRYPTED FILE-----)/;
  const encrypted = /[^/]\.age$/i.test(name) && start.test(new TextDecoder().decode(bytes));
  return encrypted ? { base64: toBase64(bytes), encrypted } : content;
}

/** Null stands for a value that does not exist. */
export function sameContent(a: Content | null, b: Content | null): boolean {
  return typeof a === "object" && typeof b === "object" ? a?.base64 === b?.base64 : a === b;
}
