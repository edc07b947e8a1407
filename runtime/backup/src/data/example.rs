//! Shows how one line of a dump differs from another, briefly.

use serde_json::Value as Json;

const MAX_CHARACTERS: usize = 160;
const MAX_FIELDS: usize = 5;
/// How much of a long text is shown before its first difference.
const LEAD_CHARACTERS: usize = 20;

/// A place where two values differ: its path, and what each value has there.
type Difference<'j> = (String, [Option<&'j Json>; 2]);

/// The lines for the old and the new entry. Long entries are shown only by the parts that differ.
pub(super) fn describe(lines: &[Option<String>; 2]) -> Vec<String> {
    let is_long = |line: &String| line.chars().nth(MAX_CHARACTERS).is_some();
    let parse = |line: &Option<String>| serde_json::from_str::<Json>(line.as_ref()?).ok();
    let [Some(old), Some(new)] = lines.each_ref().map(parse) else {
        return signed("", lines.clone());
    };
    if !lines.iter().flatten().any(is_long) {
        return signed("", lines.clone());
    }
    let mut found = Vec::new();
    find_differences(String::new(), [Some(&old), Some(&new)], &mut found);
    let key = old.get("key").filter(|it| new.get("key") == Some(it));
    let mut report =
        Vec::from_iter(key.map(|it| format!("  with the key {}:", cut(&it.to_string(), 0))));
    for (path, values) in found.iter().take(MAX_FIELDS) {
        let label = format!("{}: ", cut(path.trim_start_matches('.'), 0));
        report.extend(signed(&label, values.map(|it| it.map(Json::to_string))));
    }
    if found.len() > MAX_FIELDS {
        report.push("  and more".to_owned());
    }
    report
}

fn find_differences<'j>(
    path: String,
    values: [Option<&'j Json>; 2],
    found: &mut Vec<Difference<'j>>,
) {
    match values {
        [old, new] if old == new || found.len() > MAX_FIELDS => {}
        [Some(Json::Object(old)), Some(Json::Object(new))] => {
            let added = new.keys().filter(|it| !old.contains_key(*it));
            for name in old.keys().chain(added) {
                find_differences(
                    format!("{path}.{name}"),
                    [old.get(name), new.get(name)],
                    found,
                );
            }
        }
        // One example from a list leaves room for the fields after it.
        [Some(Json::Array(old)), Some(Json::Array(new))] => {
            if let Some(index) =
                (0..old.len().max(new.len())).find(|it| old.get(*it) != new.get(*it))
            {
                find_differences(
                    format!("{path}[{index}]"),
                    [old.get(index), new.get(index)],
                    found,
                );
            }
        }
        _ => found.push((path, values)),
    }
}

fn signed(label: &str, texts: [Option<String>; 2]) -> Vec<String> {
    let common = match &texts {
        [Some(old), Some(new)] => old
            .chars()
            .zip(new.chars())
            .take_while(|(a, b)| a == b)
            .count(),
        _ => 0,
    };
    let line = |(sign, text): (char, Option<String>)| {
        Some(format!("  {sign} {label}{}", cut(&text?, common)))
    };
    ['-', '+'].into_iter().zip(texts).filter_map(line).collect()
}

/// Shortens a long text so that the character at `focus` stays.
fn cut(text: &str, focus: usize) -> String {
    let count = text.chars().count();
    let start = match count > MAX_CHARACTERS {
        true => focus.saturating_sub(LEAD_CHARACTERS),
        false => 0,
    };
    let shown = String::from_iter(text.chars().skip(start).take(MAX_CHARACTERS));
    let dots = |is_cut: bool| if is_cut { "…" } else { "" };
    format!(
        "{}{shown}{}",
        dots(start > 0),
        dots(start + MAX_CHARACTERS < count)
    )
}
