import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { visible } from "../text/visible";
import { Icon, type IconName } from "./icon";
import { Text } from "./text";

export interface Crumb {
  label: string;
  href: string;
}

interface PageProps {
  title: string;
  crumbs?: Crumb[];
  description?: ComponentChildren;
  actions?: ComponentChildren;
  children: ComponentChildren;
}

export function Page({ title, crumbs, description, actions, children }: PageProps) {
  useEffect(() => {
    document.title = `${visible(title)} · Conclave`;
  }, [title]);
  return (
    <div class="stack">
      <header class="page-header">
        <div>
          {crumbs && crumbs.length > 0 && (
            <nav class="crumbs" aria-label="Breadcrumb">
              {crumbs.map(({ label, href }) => (
                <span key={href}>
                  <a href={href}>
                    <Text value={label} />
                  </a>
                </span>
              ))}
            </nav>
          )}
          <h1>
            <Text value={title} />
          </h1>
          {description && <p class="muted">{description}</p>}
        </div>
        {actions && <div class="actions">{actions}</div>}
      </header>
      {children}
    </div>
  );
}

export function Card(props: { title?: ComponentChildren; actions?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="card">
      {props.title && (
        <header>
          <h2>{props.title}</h2>
          {props.actions && <div class="actions">{props.actions}</div>}
        </header>
      )}
      {props.children}
    </section>
  );
}

export function Stat({
  label,
  detail,
  children,
}: {
  label: string;
  detail?: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <div class="stat">
      <div class="stat-label">{label}</div>
      <div class="stat-value">{children}</div>
      {detail && <div class="muted">{detail}</div>}
    </div>
  );
}

export function Tabs({ current, tabs }: { current: string; tabs: (Crumb & { id: string })[] }) {
  return (
    <nav class="tabs" aria-label="Sections">
      {tabs.map(({ id, label, href }) => (
        <a key={id} href={href} aria-current={id === current ? "page" : undefined}>
          {label}
        </a>
      ))}
    </nav>
  );
}

export function Empty(props: { icon: IconName; title: string; command?: string; children?: ComponentChildren }) {
  return (
    <div class="card empty">
      <Icon name={props.icon} />
      <h2>{props.title}</h2>
      {props.children && <p class="muted">{props.children}</p>}
      {props.command && <code class="command">conclavectl {props.command}</code>}
    </div>
  );
}
