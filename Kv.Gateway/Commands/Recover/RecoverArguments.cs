using System.Globalization;
using Kv.Gateway.Config;

namespace Kv.Gateway.Commands.Recover;

/// <summary>The step that <c>recover</c> is asked for. Only the command line decides: a setting in a file or variable may be a leftover.</summary>
/// <param name="Flags">The other arguments: the member's flags.</param>
internal sealed record RecoverArguments(IReadOnlyList<string> Flags)
{
    /// <summary>The output of <c>--help</c>.</summary>
    public const string Usage = """
        Usage: kvactors recover [flags]
                 A majority of the members is gone: this member continues alone.
               kvactors recover --restore-from=BACKUP [flags]
                 The whole cluster is gone: this member bootstraps a new one from a backup.
               kvactors recover --put-back[=NUMBER] [flags]
                 Brings back the data that an earlier restore or repair set aside; by default the newest set.
          The member must be stopped. The command first shows what would be lost, and asks for confirmation.
          It refuses to continue alone or to restore while another member of this member's cluster has a leader.

          --restore-from=BACKUP           A file, a directory whose newest backup is used, or the location of a continuous backup.
          --restore-to=TIME|REVISION      The point of a continuous backup: a revision, or a time such as 2026-12-26T14:05:00Z. Default: the latest.
          --restore-members=NAME=URL,...  The members of the restored cluster, with their peer URLs.
          --restore-bump-revision=false   Keeps the revision. Watchers then cannot detect that the revision goes back.
          --backup-key-file=FILE          The keys of an encrypted backup.
          --yes                           Does not ask for confirmation. Fails if another member may run but cannot be asked.

        Also give the flags, variables or files that the member starts with, such as --name, --data-dir and the peer certificates. See 'kvactors --help'.

        Exit codes: 0 complete, 1 failed, refused, declined or invalid settings, 2 wrong command line.
        """;

    /// <summary>Value of <see cref="PutBack"/> for the set that was set aside last.</summary>
    public const int Newest = 0;

    /// <summary>Whether <c>--yes</c> skips the confirmation.</summary>
    public bool IsConfirmed { get; private init; }

    /// <summary>Number of the set to put back; null for another step.</summary>
    public int? PutBack { get; private init; }

    /// <summary>The command line's restore settings. They override all other sources, even <c>--config-file</c>.</summary>
    public string Hocon { get; private init; } = "";

    private bool HasHelpFlag { get; init; }

    /// <summary>Whether the arguments ask for <see cref="Usage"/> by the rules of the server's flags, where <c>-h</c> may also be a value.</summary>
    public static bool AsksForHelp(IReadOnlyList<string> arguments)
    {
        var refused = TryRead(arguments, out var request);
        return refused is null && request.HasHelpFlag;
    }

    /// <summary>Reads the arguments after <c>recover</c>.</summary>
    /// <returns>Null, or why they are refused.</returns>
    public static ConfigResult.Refused? TryRead(IEnumerable<string> arguments, out RecoverArguments request)
    {
        var flags = new List<string>();
        request = new RecoverArguments(flags);
        foreach (var argument in arguments)
        {
            switch (argument.Split('=', 2))
            {
                case ["--yes" or "-yes"]:
                    request = request with { IsConfirmed = true };
                    break;
                case ["--put-back" or "-put-back"]:
                    request = request with { PutBack = Newest };
                    break;
                case ["--put-back" or "-put-back", var text]:
                    if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number == 0)
                    {
                        return new ConfigResult.Refused(
                            2, $"invalid value \"{text}\" for flag -put-back: it must be the number of a set, which kvactors recover --put-back lists");
                    }

                    request = request with { PutBack = number };
                    break;
                default:
                    flags.Add(argument);
                    break;
            }
        }

        var given = new Dictionary<EtcdFlag, string>();
        if (CommandLine.TryRead(flags, given) is { } refused)
        {
            return refused;
        }

        var backup = EtcdFlags.Find("restore-from")!;
        if (given.TryGetValue(backup, out var from) && (from.Length == 0 || request.PutBack is not null))
        {
            return new ConfigResult.Refused(
                2, from.Length == 0
                    ? "--restore-from is empty: name a backup, or leave the flag out"
                    : "--put-back and --restore-from cannot be given together");
        }

        var point = EtcdFlags.Find("restore-to")!;
        if (given.TryGetValue(point, out var to) && (to.Length == 0 || from is null))
        {
            return new ConfigResult.Refused(
                2, from is null ? "--restore-to needs --restore-from" : "--restore-to is empty: name a revision or a time, or leave the flag out");
        }

        request = request with { HasHelpFlag = ConfigSources.AsksForHelp(given) };
        given.TryAdd(backup, "");
        given.TryAdd(point, "");
        var own = given.Where(static pair => pair.Key.Name.StartsWith("restore-", StringComparison.Ordinal));
        request = request with { Hocon = string.Concat(own.Select(static pair => $"{pair.Key.HoconKey} = {HoconOverlay.Value(pair.Key, pair.Value)}\n")) };
        return null;
    }
}
