import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Base64 } from "../../api/types";
import { Editor } from "../../editor/editor";
import { JSON_LANGUAGE, languageOf } from "../../editor/languages";
import { exactText, fromBase64, hexDump } from "../../text/bytes";
import { formatBytes } from "../../text/format";
import { indentJson } from "../../text/json";
import { Choice } from "../../ui/controls";
import { DownloadButton } from "../../ui/files";
import { Card } from "../../ui/layout";

type Format = "Text" | "JSON" | "Hex";

export function ValueView({ title, name, value }: { title: ComponentChildren; name: string; value: Base64 }) {
  const { bytes, text, json } = useMemo(() => {
    const bytes = fromBase64(value);
    const text = exactText(bytes);
    return { bytes, text, json: text !== null && /^\s*[[{]/.test(text) ? indentJson(text) : null };
  }, [value]);
  const formats: Format[] = text === null ? ["Hex"] : json === null ? ["Text", "Hex"] : ["Text", "JSON", "Hex"];
  const [chosen, setChosen] = useState<Format>("JSON");
  const format = formats.includes(chosen) ? chosen : (formats[0] ?? "Hex");
  const shown = useMemo(() => ({ Text: text, JSON: json, Hex: null })[format] ?? hexDump(bytes), [format, bytes]);
  const actions = (
    <>
      <span class="muted">{formatBytes(bytes.length)}</span>
      <Choice label="Format" options={formats} value={format} onValue={setChosen} />
      <DownloadButton name={name} content={text ?? { base64: value }} />
    </>
  );
  return (
    <Card title={title} actions={actions}>
      {bytes.length === 0 ? (
        <p class="padded muted">The value is empty.</p>
      ) : (
        <Editor
          label="Stored value"
          text={shown}
          language={{ Text: languageOf(name), JSON: JSON_LANGUAGE, Hex: undefined }[format]}
        />
      )}
    </Card>
  );
}
