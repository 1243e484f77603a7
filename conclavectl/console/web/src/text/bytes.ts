import type { Base64, EncodedKey } from "../api/types";

export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
export const hexByte = (byte: number): string => byte.toString(16).padStart(2, "0");

export function lossyText(bytes: Uint8Array): string {
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
}

/** Keeps a byte order mark. Returns null if the bytes are not UTF-8. */
export function exactText(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder("utf-8", { ignoreBOM: true, fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

// A binary string has one character for each byte.
const toBinary = (bytes: Uint8Array) => Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
const fromBinary = (binary: string) => Uint8Array.from(binary, (character) => character.charCodeAt(0));

export const toBase64 = (bytes: Uint8Array): Base64 => btoa(toBinary(bytes));
export const fromBase64 = (text: Base64): Uint8Array => fromBinary(atob(text));

/** Leaves "/" as it is, which keeps URLs readable and lets callers split the result. */
export function encodeKey(key: string | Uint8Array): EncodedKey {
  const binary = toBinary(typeof key === "string" ? utf8(key) : key);
  return binary.replace(/[^\w.~/-]/g, (character) => `%${hexByte(character.charCodeAt(0)).toUpperCase()}`);
}

export function keyBytes(key: EncodedKey): Uint8Array {
  const decode = (_: string, digits: string) => String.fromCharCode(Number.parseInt(digits, 16));
  return fromBinary(toBinary(utf8(key)).replace(/%([0-9a-f]{2})/gi, decode));
}

/** Equal keys have equal results, and a prefix of a key gives a prefix of its result. */
export const normalizeKey = (key: EncodedKey): EncodedKey => encodeKey(keyBytes(key));

function rowsOf16(bytes: Uint8Array): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / 16) }, (_, row) => bytes.subarray(row * 16, row * 16 + 16));
}

const hexRow = (row: Uint8Array) => Array.from(row, hexByte).join(" ");

export const toHex = (bytes: Uint8Array): string => rowsOf16(bytes).map(hexRow).join("\n");

/** Ignores white space. Returns null unless the rest is pairs of hexadecimal digits. */
export function fromHex(text: string): Uint8Array | null {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) return null;
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

export function hexDump(bytes: Uint8Array): string {
  const line = (row: Uint8Array, index: number) =>
    `${(index * 16).toString(16).padStart(8, "0")}  ${hexRow(row).padEnd(47)}  ${toBinary(row).replace(/[^ -~]/g, ".")}`;
  return rowsOf16(bytes).map(line).join("\n");
}
