import { navigate, usePathname, useSearch } from "wouter-preact/use-browser-location";
import type { EncodedKey } from "../api/types";
import { encodeKey, keyBytes, lossyText, normalizeKey } from "../text/bytes";

export { navigate };

/** The path below which a proxy serves the console, without a final slash. */
const ROOT = new URL("..", (document.currentScript as HTMLScriptElement).src).pathname.slice(0, -1);

/** Turns a path of the console into one for the browser. */
export const rooted = (path: string): string => ROOT + path;

/** The current path within the console, without a final slash. */
export const usePath = (): string =>
  usePathname()
    .slice(ROOT.length)
    .replace(/(.)\/$/, "$1");

/** The parameters of the page's URL. URLSearchParams would corrupt keys that are not UTF-8. */
export class Query {
  private readonly raw = new Map<string, string>();

  constructor(search: string) {
    for (const [, name = "", value = ""] of search.matchAll(/[?&]([^=&]+)=([^&]*)/g)) this.raw.set(name, value);
  }

  has(name: string): boolean {
    return this.raw.has(name);
  }

  key(name: string): EncodedKey {
    return normalizeKey(this.raw.get(name) ?? "");
  }

  text(name: string): string {
    return lossyText(keyBytes(this.raw.get(name) ?? ""));
  }

  /** Zero unless the parameter is a positive integer. */
  number(name: string): number {
    const value = Number(this.raw.get(name));
    return Number.isSafeInteger(value) && value > 0 ? value : 0;
  }
}

export function useQuery(): Query {
  return new Query(useSearch());
}

/** Returns a rooted URL. Takes values that are already encoded, and omits those that are undefined. */
export function withQuery(path: string, parameters: Record<string, string | number | undefined>): string {
  const pairs = Object.entries(parameters).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  return rooted(pairs.length ? `${path}?${pairs.join("&")}` : path);
}

const optional = (text: string | undefined) => (text ? encodeKey(text) : undefined);

export type ConfigTab = "values" | "instances" | "history" | "schema" | "compare";

export const links = {
  services: (filter: string, offset = 0) =>
    withQuery("/services", { filter: optional(filter), offset: offset || undefined }),
  service: (name: string, filter = "", offset = 0) =>
    withQuery("/services/instances", { name: encodeKey(name), filter: optional(filter), offset: offset || undefined }),
  config: (prefix: string, tab: ConfigTab = "values") => withQuery(`/config/${tab}`, { prefix: encodeKey(prefix) }),
  configValue: (prefix: string, name: string) =>
    withQuery("/config/values", { prefix: encodeKey(prefix), name: encodeKey(name) }),
  compare: (prefix: string, other: string) =>
    withQuery("/config/compare", { prefix: encodeKey(prefix), with: encodeKey(other) }),
  release: (prefix: string, number: number) => withQuery("/config/release", { prefix: encodeKey(prefix), number }),
  locks: (prefix: EncodedKey) => withQuery("/locks", { prefix }),
  keys: (prefix: EncodedKey, flat = false, from?: EncodedKey) =>
    withQuery("/keys", {
      prefix: normalizeKey(prefix) || undefined,
      flat: flat ? 1 : undefined,
      from: from && normalizeKey(from),
    }),
  key: (key: EncodedKey) => withQuery("/keys/value", { key: normalizeKey(key) }),
  keyHistory: (key: EncodedKey, before?: number) => withQuery("/keys/history", { key: normalizeKey(key), before }),
  leases: (offset = 0) => withQuery("/leases", { offset: offset || undefined }),
  lease: (id: string) => withQuery("/leases/lease", { id: encodeKey(id) }),
};

/** Makes plain links between pages navigate without a reload. */
export function followLinksInPlace(): void {
  addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    const modified = event.button !== 0 || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
    if (!link || link.target || link.hash || link.origin !== location.origin || modified) return;
    event.preventDefault();
    navigate(link.pathname + link.search, { replace: link.href === location.href });
  });
}
