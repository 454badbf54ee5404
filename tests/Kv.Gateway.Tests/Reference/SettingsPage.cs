using System.Text.RegularExpressions;
using Kv.Gateway.Config;
using static Kv.Gateway.Tests.Reference.ReferencePage;

namespace Kv.Gateway.Tests.Reference;

/// <summary>Generates <c>docs/reference/settings.md</c> from the files of defaults in <c>hocon</c>.</summary>
internal static partial class SettingsPage
{
    private const string Introduction = """
        This page lists every HOCON setting with its default. Put the settings that you want to change into a file, and pass the file with
        `--hocon FILE` or `KV_HOCON=FILE`:

        ```hocon
        kv.compaction.auto-retention = "24h"
        kv.store.quota-bytes = 4GiB
        ```

        Durations have a unit (`100ms`, `2h`). Sizes are bytes, or have a unit (`2GiB`). If a setting has a [flag](flags.md), the flag and its
        environment variable take precedence over the file. There are complete examples for [a single member](../../hocon/single.conf),
        [three members on one machine](../../hocon/cluster.conf) and [production](../../hocon/production.conf).

        `${NAME}` stands for another key of the file, or else for an environment variable. `${?NAME}` may be missing, and then leaves the earlier value.
        Put a value with `:`, `=`, `*` or a bracket in quotes. `include` and `+=` are not supported. With its substitutions, a file may have about
        50,000 settings, nested up to 100 deep.

        An unknown key under `kv` fails the start. The member starts with a warning if the file has keys but none is a setting, or if
        `settings contradict each other`, such as `--backup-interval` without `--backup-dir`.
        """;

    private const string Source = "[reference.conf](../../hocon/reference.conf) and [wal-journal.conf](../../hocon/wal-journal.conf)";

    private static readonly (string Key, string Purpose)[] _common =
    [
        ("kv.name", "a unique name for the member"),
        ("kv.data-dir", "the data directory"),
        ("kv.client.listen-urls", "addresses that accept clients"),
        ("kv.client.advertise-urls", "addresses that clients are told"),
        ("kv.peer.listen-urls", "addresses that accept other members"),
        ("kv.peer.advertise-urls", "addresses that other members use"),
        ("kv.cluster.initial-members", "all members at the first start"),
        ("kv.cluster.initial-state", "`existing` to join a cluster"),
        ("kv.cluster.manage", "automatic repair of members"),
        ("kv.compaction.auto-retention", "history to keep, or `auto`"),
        ("kv.store.quota-bytes", "the store's size limit"),
        ("kv.backup.continuous.to", "the continuous backup's bucket"),
        ("kv.backup.directory", "the directory of scheduled backups"),
        ("kv.client.tls.cert-file", "the certificate shown to clients"),
        ("kv.client.tls.key-file", "its key"),
        ("kv.client.tls.trusted-ca-file", "the CA of clients' certificates"),
        ("kv.peer.tls.cert-file", "the certificate shown to members"),
        ("kv.peer.tls.key-file", "its key"),
        ("kv.peer.tls.trusted-ca-file", "the CA of members' certificates"),
        ("kv.metrics.listen-urls", "separate addresses for metrics and probes"),
    ];

    /// <summary>The contents of the files of defaults.</summary>
    public static IEnumerable<string> Files =>
        ((string[])["reference.conf", "wal-journal.conf"]).Select(static name => File.ReadAllText(Path.Combine(Repository.Root, "hocon", name)));

    public static string Generate()
    {
        var sections = Files.SelectMany(CommentedHocon.Read).OrderBy(static section => section.Name, StringComparer.Ordinal).ToList();
        var page = new ReferencePage("Settings", Introduction, Source);
        page.Section($"The {_common.Length} settings that most operators need");
        page.Table(["Key", "Purpose"], _common.Select(setting => new[] { LinkTo(setting.Key, sections), setting.Purpose }));
        page.Section("All settings");
        page.Contents(sections.Select(static section => section.Name));
        foreach (var section in sections)
        {
            page.Section(section.Name, Prose(section.Comment));
            page.Table(["Key", "Default", "Description", "Flag"], Rows(section.Settings).Select(static row => new[]
            {
                string.Join("<br>", row.Select(static setting => Code(setting.Key))),
                string.Join("<br>", row.Select(static setting => Code(setting.Value))),
                Prose(FeatureGate.Replace(FlagNote.Replace(row[0].Comment, ""), "Feature gate: ${name}.")),
                string.Join("<br>", row.SelectMany(static setting => Flags(setting.Key))),
            }));
        }

        return page.ToString();
    }

    /// <summary>Links a key to its section. Throws if the setting does not exist.</summary>
    private static string LinkTo(string key, List<CommentedSection> sections)
    {
        var owner = sections.Single(section => section.Settings.Exists(setting => setting.Key == key));
        return SectionLink(Code(key), owner.Name);
    }

    /// <summary>Groups the settings into rows. A setting without a comment shares the row of the preceding comment.</summary>
    private static List<List<CommentedSetting>> Rows(List<CommentedSetting> settings)
    {
        var rows = new List<List<CommentedSetting>>();
        foreach (var setting in settings)
        {
            if (setting.Comment.Length > 0 || rows.Count == 0 || rows[^1][0].Comment.Length == 0)
            {
                rows.Add([]);
            }

            rows[^1].Add(setting);
        }

        return rows;
    }

    private static IEnumerable<string> Flags(string key) => EtcdFlags.All
        .Where(flag => flag.HoconKey == key && flag.AliasOf is null)
        .Select(static flag => Code($"--{flag.Name}") + (flag.Kind == FlagKind.Milliseconds ? " (in milliseconds)" : ""));

    [GeneratedRegex(@"\s*\[flag [^\]]*\]")]
    private static partial Regex FlagNote { get; }

    [GeneratedRegex(@"\[feature gate (?<name>\w+)\]")]
    private static partial Regex FeatureGate { get; }
}
