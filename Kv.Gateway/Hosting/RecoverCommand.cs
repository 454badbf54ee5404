using System.Globalization;
using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Persistence.Io;

namespace Kv.Gateway.Hosting;

/// <summary>The command <c>recover</c>: ends a disaster on a stopped member, after it has said what that costs and was told to go on.</summary>
/// <remarks><code>
///  recover FLAGS                       a majority of the members is gone: this one goes on alone
///  recover --restore-from=BACKUP FLAGS the whole cluster is gone: this member begins a new one with a backup
/// </code></remarks>
/// <param name="options">The member's options.</param>
/// <param name="isConfirmed">Whether nobody is asked.</param>
/// <param name="input">Has the answer.</param>
/// <param name="output">Gets the text.</param>
internal sealed class RecoverCommand(KvServerOptions options, bool isConfirmed, TextReader input, TextWriter output)
{
    /// <summary>The word that the command line begins with.</summary>
    public const string Name = "recover";

    /// <summary>The flag that answers the question.</summary>
    public const string YesFlag = "--yes";

    /// <summary>Runs the command.</summary>
    /// <returns>The exit code: 1 if nothing was changed.</returns>
    public async Task<int> RunAsync()
    {
        MemberRecovery? recovery = null;
        try
        {
            recovery = new MemberRecovery([options.HoconOverlay, options.HoconText], PhysicalDisk.Instance, TimeProvider.System);
            return recovery.Restores ? await RestoreAsync(recovery).ConfigureAwait(false) : await GoOnAloneAsync(recovery).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            await output.WriteLineAsync(recovery is { HasBegun: true }
                ? $"the backup is not restored yet: {failure.Message}. Run this command again. The data that were here are kept (*.set-aside)"
                : $"nothing was changed: {failure.Message}").ConfigureAwait(false);
            return 1;
        }
    }

    private async Task<int> GoOnAloneAsync(MemberRecovery recovery)
    {
        var others = recovery.Others is { Count: > 0 } names ? $"the other members ({string.Join(", ", names)})" : "all other members";
        var content = await ContentAsync().ConfigureAwait(false);
        await output.WriteLineAsync($"""
            {options.DataDir} holds {content}.{(content.Revision > 1 ? "" : " No key was ever written here: if this member has lost its volume, answer no.")}

            If you go on, this member becomes a cluster of its own:
            - {others} are removed for good. Never start them again with their data.
            - Writes that only they have are lost. Before you go on, run this command on each of them whose disk is left, answer no,
              and choose the one with the highest revision.

            """).ConfigureAwait(false);
        if (!await IsWantedAsync().ConfigureAwait(false))
        {
            return 1;
        }

        recovery.ForceNewCluster();
        await output.WriteLineAsync("""
            Start this member as usual: it then serves alone. Add the others as new members, on machines without data:
            etcdctl member add NAME --peer-urls=URL
            """).ConfigureAwait(false);
        return 0;
    }

    private async Task<int> RestoreAsync(MemberRecovery recovery)
    {
        var backup = recovery.ReadBackup();
        string here;
        try
        {
            here = $"{options.DataDir} holds {await ContentAsync().ConfigureAwait(false)}: it is set aside (*.set-aside)";
        }
        catch (DirectoryNotFoundException)
        {
            here = $"{options.DataDir} holds no data";
        }
        catch (Exception unreadable) when (unreadable is InvalidDataException or DamagedFileException or LostStateException)
        {
            here = $"{options.DataDir} holds data that cannot be read ({unreadable.Message}): they are set aside (*.set-aside)";
        }

        await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"""
            {backup.Path} holds revision {backup.Revision}, {backup.Keys} keys.

            If you go on, this member begins a new cluster with it:
            - All changes after revision {backup.Revision} are lost.
            - {here}.
            - Every member needs the same backup: run this command on each of them before you start the first.

            """)).ConfigureAwait(false);
        if (!await IsWantedAsync().ConfigureAwait(false))
        {
            return 1;
        }

        recovery.Restore();
        await output.WriteLineAsync("Start the members as usual once this is done on all of them.").ConfigureAwait(false);
        return 0;
    }

    private Task<Content> ContentAsync() => StoppedMember.ReadAsync(options, Path.Combine(options.DataDir, "recover.data"), static node =>
    {
        var kv = node.PublishedState.Current.Kv;
        return Task.FromResult(new Content(kv.CurrentRevision, kv.Stats.Keys));
    });

    private async Task<bool> IsWantedAsync()
    {
        if (isConfirmed)
        {
            return true;
        }

        await output.WriteAsync("Go on? Type yes: ").ConfigureAwait(false);
        if (string.Equals((await input.ReadLineAsync().ConfigureAwait(false))?.Trim(), "yes", StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        await output.WriteLineAsync($"nothing was changed ({YesFlag} answers the question in scripts)").ConfigureAwait(false);
        return false;
    }

    private sealed record Content(long Revision, long Keys)
    {
        public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"revision {Revision}, {Keys} keys");
    }
}
