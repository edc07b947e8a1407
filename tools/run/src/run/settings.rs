//! What a run shows besides its outputs.

use clap::ValueEnum;
use pasc_job::describe::plan::Reports;

pub(crate) fn reports(state: Option<StateForm>, stats: Option<StatsForm>) -> Reports {
    Reports {
        final_state: state == Some(StateForm::Final),
        state_changes: state == Some(StateForm::Changes),
        stats_table: stats == Some(StatsForm::Text),
        stats_json: stats == Some(StatsForm::Json),
    }
}

/// Which states are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum StateForm {
    /// The whole state at the end of the run
    Final,
    /// The whole state at the start, then what each input changes; of a map or set, only the entries
    Changes,
}

/// How counts are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum StatsForm {
    /// A table on stderr
    Text,
    /// A JSON object on stdout, without the running time
    Json,
}
