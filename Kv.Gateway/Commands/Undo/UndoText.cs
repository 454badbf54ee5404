using System.Globalization;
using System.Text;
using Kv.Gateway.Undo;

namespace Kv.Gateway.Commands.Undo;

/// <summary>Formats the reports of an undo for a terminal. Keys and the member's texts cannot move the cursor, hide text or begin a line.</summary>
internal static class UndoText
{
    /// <summary>Formats a preview, with the keys of all groups.</summary>
    public static string Preview(UndoReport preview)
    {
        var source = preview.Source == "backup" ? "the backup" : "the store's history";
        var text = new StringBuilder($"Undo from revision {preview.Plan!.Revision} to revision {preview.Plan.To}, read from {source}:\n");
        Append(text, preview.Groups!, static _ => true);
        foreach (var note in preview.Notes ?? [])
        {
            text.Append("Note: ").Append(Terminal.Printable(note)).Append('\n');
        }

        return text.ToString();
    }

    /// <summary>Formats an outcome, with the keys that were skipped.</summary>
    public static string Outcome(UndoReport outcome)
    {
        var text = new StringBuilder(outcome.Groups!.Any(static group => group.Skipped) ? "Finished, but some keys were skipped:\n" : "Complete:\n");
        Append(text, outcome.Groups!, static group => group.Skipped);
        return text.ToString();
    }

    /// <summary>Formats a number of keys: <c>1 key</c>, <c>1,204 keys</c>.</summary>
    public static string Keys(long count) => count == 1 ? "1 key" : $"{count.ToString("N0", CultureInfo.InvariantCulture)} keys";

    private static void Append(StringBuilder text, IEnumerable<UndoGroup> groups, Func<UndoGroup, bool> listsKeys)
    {
        foreach (var group in groups)
        {
            text.Append("  ").Append(Keys(group.Count)).Append(' ').Append(Terminal.Printable(group.Text)).Append('\n');
            if (!listsKeys(group) || group.Keys.Count == 0)
            {
                continue;
            }

            foreach (var key in group.Keys)
            {
                text.Append("      ").Append(Terminal.Key(key.Key)).Append(key.Cut ? "...\n" : "\n");
            }

            if (group.Count > group.Keys.Count)
            {
                text.Append(CultureInfo.InvariantCulture, $"    and {group.Count - group.Keys.Count:N0} more\n");
            }
        }
    }
}
