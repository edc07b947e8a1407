//! The HTML report. This module computes the data, and the template `page.html` holds all markup.
//!
//! The page is a single file that loads nothing. Every value is escaped. Without JavaScript, only the
//! buttons that copy commands are missing.

mod labels;
mod places;
mod tables;

use crate::framework::interval::clopper_pearson;
use crate::framework::numbers::{grouped, percent, several, share, short};
use crate::framework::outcome::{Counts, Outcome};
use crate::report::{Report, Shown};
use crate::setup::workload::Workload;
use minijinja::syntax::SyntaxConfig;
use minijinja::value::Serde;
use minijinja::{Environment, UndefinedBehavior, Value, context};
use std::fmt::{self, Write};
use tables::mix;

/// The smallest share whose bar is visible on a linear scale.
const VISIBLE_SHARE: f64 = 0.005;

/// Renders reports of the same workload side by side. `command` is the command that started the campaigns,
/// without modes and samples.
pub fn page(workload: &Workload, reports: &[Report], command: &str) -> String {
    let (name, _) = workload.source();
    let reports = &Vec::from_iter(reports.iter().map(labels::described));
    let groups = places::groups(reports.iter().flat_map(|report| report.by_place.keys()));
    let columns = reports.iter().map(|report| {
        context! { map => places::map(report, &groups), ..summary(workload, report, command) }
    });
    // No campaign has this outcome. It remains only as a field of the JSON format.
    let outcomes = Outcome::ALL
        .iter()
        .filter(|outcome| **outcome != Outcome::RuntimeError);
    let outcomes = outcomes.map(|outcome| {
        context! { label => outcome.label(), name => outcome.name(), text => outcome.text() }
    });
    let data = context! {
        name,
        inputs => workload.inputs(),
        outcomes => Value::from_iter(outcomes),
        reports => Value::from_iter(columns),
        decades => decades(reports),
        most => reports.iter().map(|report| report.injected).max(),
        lines => tables::lines(workload, reports),
        sites => tables::steps(reports),
        is_machine => reports.iter().all(labels::applies_to),
        bits => tables::rows(reports, |report| &report.by_bit),
        style => Value::from_safe_string(include_str!("page.css").to_owned()),
        script => Value::from_safe_string(include_str!("page.js").to_owned()),
    };
    let page = environment().render_named_str("page.html", include_str!("page.html"), data);
    page.expect("the template fits its data")
}

/// The fields of a report, and what follows from them.
fn summary(workload: &Workload, report: &Report, command: &str) -> Value {
    let counts = report.counts.excluding_parts();
    let silent = |shown: &Shown| {
        context! {
            // The page shows input and step separately.
            change => shown.fault.splitn(3, ':').last(),
            place => workload.module_line(shown.line).unwrap_or_else(|| format!("line {}", shown.line)),
            command => report.replay_command(command, &shown.fault),
            ..Serde(shown)
        }
    };
    let in_tables: u64 = report.by_line.values().map(Counts::total).sum();
    context! {
        verdict => report.verdict(),
        gaps => report.gaps(),
        command => report.command(command),
        all => mix(&counts),
        with_effect => mix(&counts.with_effect()),
        interval => clopper_pearson(counts.sdc, report.injected),
        untouched => report.injected.saturating_sub(in_tables),
        silent => Value::from_iter(report.sdc_list.iter().map(silent)),
        listed => report.sdc_list.iter().map(|shown| shown.weight).sum::<u64>(),
        ..Serde(report)
    }
}

/// How many powers of ten a logarithmic scale needs to show the smallest share; 0 if a linear scale does.
fn decades(reports: &[Report]) -> u32 {
    let shares = reports.iter().flat_map(|report| {
        let counts = report.counts.excluding_parts();
        let share = move |outcome: &Outcome| share(counts.of(*outcome), counts.total());
        Outcome::ALL.iter().map(share)
    });
    let least = shares.filter(|share| *share > 0.0).fold(1.0, f64::min);
    if least >= VISIBLE_SHARE {
        return 0;
    }
    (-least.log10()).floor() as u32 + 1
}

/// The width of a share's bar in per cent, on a scale of so many [`decades`].
fn bar_width(share: f64, decades: u32) -> f64 {
    if decades == 0 || share <= 0.0 {
        return 100.0 * share;
    }
    (100.0 * (1.0 + share.log10() / f64::from(decades))).clamp(0.0, 100.0)
}

/// The template engine, with the filters and functions that the template uses.
fn environment() -> Environment<'static> {
    let mut environment = Environment::new();
    let syntax = SyntaxConfig::builder()
        .trim_blocks(true)
        .lstrip_blocks(true)
        .keep_trailing_newline(true)
        .build();
    environment.set_syntax(syntax.expect("the delimiters are the default ones"));
    environment.set_undefined_behavior(UndefinedBehavior::SemiStrict);
    environment.set_formatter(|out, _, value| match value.is_safe() {
        true => Ok(write!(out, "{value}")?),
        false => Ok(escape(&value.to_string(), out)?),
    });
    environment.add_filter("grouped", grouped);
    environment.add_filter("short", short);
    environment.add_filter("percent", percent);
    environment.add_filter("fixed", |x: f64, digits: usize| format!("{x:.digits$}"));
    environment.add_filter("length", |list: Value| list.len());
    environment.add_filter("count", |number: u64, noun: &str| {
        several(number, noun, &format!("{noun}s"))
    });
    environment.add_function("share", share);
    environment.add_function("bar_width", bar_width);
    environment.add_function("heat", tables::heat);
    environment
}

/// Escapes text for HTML. Unlike the engine's own escaping, this replaces control characters, which HTML
/// forbids, and leaves the slashes of paths readable.
fn escape(text: &str, out: &mut impl Write) -> fmt::Result {
    text.chars().try_for_each(|character| match character {
        '&' => out.write_str("&amp;"),
        '<' => out.write_str("&lt;"),
        '>' => out.write_str("&gt;"),
        '"' => out.write_str("&quot;"),
        '\'' => out.write_str("&#39;"),
        '\n' | '\t' => out.write_char(character),
        control if control.is_control() => out.write_char('\u{fffd}'),
        other => out.write_char(other),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_values_are_escaped() {
        let data = context! { title => "a\"><i>", text => "1 < 2 & '3'\u{0}" };
        let html = environment().render_str(r#"<b title="{{ title }}">{{ text }}</b>"#, data);
        let expected = "<b title=\"a&quot;&gt;&lt;i&gt;\">1 &lt; 2 &amp; &#39;3&#39;\u{fffd}</b>";
        assert_eq!(html.expect("it renders"), expected);
    }
}
