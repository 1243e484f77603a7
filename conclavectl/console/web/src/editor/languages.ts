import { StreamLanguage } from "@codemirror/language";
import { json } from "@codemirror/legacy-modes/mode/javascript";
import { properties } from "@codemirror/legacy-modes/mode/properties";
import { toml } from "@codemirror/legacy-modes/mode/toml";
import { yaml } from "@codemirror/legacy-modes/mode/yaml";
import { tags } from "@lezer/highlight";

const YAML = StreamLanguage.define(yaml);
const PROPERTIES = StreamLanguage.define(properties);
export const JSON_LANGUAGE = StreamLanguage.define({ ...json, tokenTable: { property: tags.propertyName } });

const BY_EXTENSION = new Map([
  ["json", JSON_LANGUAGE],
  ["yaml", YAML],
  ["yml", YAML],
  ["toml", StreamLanguage.define(toml)],
  ["properties", PROPERTIES],
  ["env", PROPERTIES],
]);

export function languageOf(name: string): StreamLanguage<unknown> | undefined {
  return BY_EXTENSION.get(name.match(/\.(\w+)$/)?.[1]?.toLowerCase() ?? "");
}
