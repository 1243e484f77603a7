import type { ComponentChildren } from "preact";
import type { ApiError } from "../api/client";
import { sentence } from "../text/format";
import { Icon, type IconName } from "./icon";
import { Text } from "./text";

export type Tone = "good" | "warning" | "bad" | "info" | "neutral";

export function Badge({ tone, icon, children }: { tone: Tone; icon?: IconName; children: ComponentChildren }) {
  return (
    <span class={`badge ${tone}`}>
      <Icon name={icon ?? tone} />
      {children}
    </span>
  );
}

interface NoticeProps {
  tone: Tone;
  title: ComponentChildren;
  icon?: IconName;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Notice({ tone, title, icon, actions, children }: NoticeProps) {
  return (
    <div class={`notice ${tone}`}>
      <Icon name={icon ?? tone} />
      <div class="notice-body">
        <strong role={tone === "bad" || tone === "warning" ? "alert" : undefined}>{title}</strong>
        {children}
      </div>
      {actions && <div class="actions">{actions}</div>}
    </div>
  );
}

const FAILURE_TITLES: Record<number, string> = {
  0: "No response",
  401: "Login failed",
  403: "Permission denied",
  404: "Not found",
  409: "Conflict",
  503: "The cluster is unreachable",
  504: "The outcome is unknown",
};

export function Failure({ error }: { error: ApiError | undefined }) {
  if (!error) return null;
  // The cluster gives no details of a denial, and its message would only repeat the title.
  const message = error.message === "permission denied" ? "Your roles do not allow this." : sentence(error.message);
  return (
    <Notice tone="bad" title={FAILURE_TITLES[error.status] ?? "The request failed"}>
      <p>
        <Text value={message} multiline />
      </p>
    </Notice>
  );
}

/** A decorative bar. The text next to it must give the same figures. */
export function Bar({ total, parts }: { total: number; parts: Partial<Record<Tone, number>> }) {
  return (
    <span class="bar" aria-hidden="true">
      {Object.entries(parts).map(
        ([tone, amount]) =>
          amount > 0 && <span key={tone} class={tone} style={{ width: `${(100 * amount) / total}%` }} />,
      )}
    </span>
  );
}
