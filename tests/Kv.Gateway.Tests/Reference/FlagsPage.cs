using Kv.Gateway.Config;
using static Kv.Gateway.Tests.Reference.ReferencePage;

namespace Kv.Gateway.Tests.Reference;

/// <summary>Generates <c>docs/reference/flags.md</c> from <see cref="EtcdFlags"/>.</summary>
internal static class FlagsPage
{
    private const string Ignored = "Accepted without effect", Unsupported = "Not supported", Aliases = "Aliases";

    private const string Introduction = """
        `kvactors` accepts the flags of etcd 3.4 to 3.7 and adds some of its own. Write a flag as `--flag=value` or `--flag value`; a
        boolean flag stands alone or takes `=false`. Durations have Go's format (`300ms`, `1h30m`), and lists are separated by commas.

        Most flags can also be set by an environment variable, or by a key in a HOCON file (`--hocon`; see [Settings](settings.md)). A flag
        takes precedence over its variable, and the variable over the HOCON file. With `--config-file` (etcd's YAML file), other flags and
        `ETCD_` variables are ignored.

        All flags are supported, except those under [Accepted without effect](#accepted-without-effect) and [Not supported](#not-supported).
        """;

    public static string Generate()
    {
        var flags = EtcdFlags.All.Where(static flag => flag.AliasOf is null).ToLookup(static flag => flag.Support);
        var groups = flags[FlagSupport.Yes].GroupBy(static flag => flag.Group).ToList();
        var page = new ReferencePage("Flags", Introduction, "the flag table in `Kv.Gateway/Config`, like the output of `kvactors --help`");
        page.Contents([.. groups.Select(static group => Heading(group.Key).Title), Ignored, Unsupported, Aliases]);
        foreach (var group in groups)
        {
            var (title, note) = Heading(group.Key);
            page.Section(title, note);
            Table(page, group);
        }

        page.Section(Ignored, "These flags tune parts of etcd that KvActors does not have. A member accepts them and logs a warning.");
        Table(page, flags[FlagSupport.Never]);
        page.Section(Unsupported, "A member refuses to start if one of these flags has a value other than its default.");
        Table(page, flags[FlagSupport.Later]);
        page.Section(Aliases, "Older and shorter names that have the same effect as the current name.");
        page.Table(
            ["Alias", "Current name"],
            EtcdFlags.All.Where(static flag => flag.AliasOf is not null).Select(static flag => new[] { Code($"--{flag.Name}"), Code($"--{flag.AliasOf}") }));
        return page.ToString();
    }

    /// <summary>Splits a heading of <c>--help</c>, such as <c>Backups and repair (docs/operating/recovery.md)</c>, into a title and a link.</summary>
    private static (string Title, string Note) Heading(string group) =>
        group.Split(" (", 2) is [var title, var reference] ? (title, $"See {Prose(reference.TrimEnd(')'))}.") : (group, "");

    private static void Table(ReferencePage page, IEnumerable<EtcdFlag> flags) => page.Table(
        ["Flag", "Default", "Description", "Variable, HOCON key"],
        flags.Select(static flag => new[]
        {
            Code($"--{flag.Name}"),
            Code(flag.Default),
            Prose(flag.Help) + Choices(flag),
            string.Join("<br>", new[] { flag.EnvironmentName, flag.HoconKey }.OfType<string>().Select(Code)),
        }));

    /// <summary>Lists the allowed values, unless the help text names them all.</summary>
    private static string Choices(EtcdFlag flag) => flag.Choices.All(choice => flag.Help.Contains(choice, StringComparison.Ordinal))
        ? ""
        : $" Values: {string.Join(", ", flag.Choices.Select(Code))}.";
}
