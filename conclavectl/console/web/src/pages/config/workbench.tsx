import { useRef } from "preact/hooks";
import type { ConfigProblem } from "../../api/types";
import { Editor } from "../../editor/editor";
import { languageOf } from "../../editor/languages";
import { styleOf } from "../../editor/text_style";
import { links } from "../../state/location";
import { visible } from "../../text/visible";
import { Button } from "../../ui/controls";
import { DownloadButton } from "../../ui/files";
import { Icon } from "../../ui/icon";
import { Text } from "../../ui/text";
import type { DraftValue } from "./draft";

interface WorkbenchProps {
  prefix: string;
  values: DraftValue[];
  selected: string | undefined;
  problems: ConfigProblem[];
  /** Null removes the value, and undefined reverts it. Without the function, the values are read-only. */
  onEdit?: (name: string, text: string | null | undefined) => void;
}

/** The list of a prefix's values, and the editor of the selected one. */
export function Workbench({ prefix, values, selected, problems, onEdit }: WorkbenchProps) {
  // Without a selection in the URL, a value that someone else adds must not replace the one in the editor.
  const shown = useRef<string>();
  const value = values.find(({ name }) => name === (selected ?? shown.current)) ?? values[0];
  if (!value) return null;
  const { name, content, change } = value;
  const text = typeof content === "string" ? content : null;
  shown.current = name;
  const style = styleOf(text ?? "");
  const removed = change === "removed";
  return (
    <div class="card workbench">
      <nav aria-label="Values">
        {values.map((entry) => (
          <a
            key={entry.name}
            href={links.configValue(prefix, entry.name)}
            aria-current={entry === value ? "true" : undefined}
          >
            <Icon name="file" />
            <Text value={entry.name || "(no name)"} />
            {problems.some((problem) => problem.name === entry.name) ? (
              <span class="mark bad">invalid</span>
            ) : (
              entry.change && <span class="mark warning">{entry.change}</span>
            )}
          </a>
        ))}
      </nav>
      <section>
        <header>
          <h2 class="mono">
            <Text value={name} />
          </h2>
          <div class="actions">
            {style.bom && <span class="tag">BOM</span>}
            {style.endings !== "LF" && <span class="tag">{style.endings} line endings</span>}
            {!removed && <DownloadButton name={name} content={content} />}
            {onEdit && (
              <Button
                kind="small"
                label={`${removed ? "Restore" : "Remove"} ${visible(name)}`}
                onClick={() => onEdit(name, removed ? undefined : null)}
              >
                {removed ? "Restore" : "Remove"}
              </Button>
            )}
          </div>
        </header>
        {removed ? (
          <p class="padded muted">This value will be removed when you publish.</p>
        ) : typeof content === "object" && content.encrypted ? (
          <p class="padded muted">
            This value is encrypted. To change it, run <code>conclavectl config publish --encrypt-to</code>, or upload a
            file that age has encrypted.
          </p>
        ) : text === null ? (
          <p class="padded muted">
            This value is not UTF-8 text. To change it, download it and upload the edited file.
          </p>
        ) : (
          <Editor
            key={name}
            label={`Content of ${visible(name)}`}
            text={text}
            language={languageOf(name)}
            problems={problems.filter((problem) => problem.name === name)}
            onChange={onEdit && ((changed) => onEdit(name, changed))}
          />
        )}
      </section>
    </div>
  );
}
