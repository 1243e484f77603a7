import type { EncodedKey } from "../../api/types";
import { links, rooted } from "../../state/location";
import { keyText } from "../../text/visible";
import type { Crumb } from "../../ui/layout";

/** Links to the directories that contain a normalized key or prefix. */
export function crumbsAbove(key: EncodedKey): Crumb[] {
  const directories = [...key.slice(0, -1).matchAll(/[^/]*\//g)].map((match) => ({
    label: keyText(match[0]),
    href: links.keys(key.slice(0, match.index + match[0].length)),
  }));
  return [{ label: "Keys", href: rooted("/keys") }, ...directories];
}
