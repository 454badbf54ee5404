using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.State;

namespace Kv.Gateway.Peers;

/// <summary>Asks the members for their keys when a process proves a key that this member does not know. Thread-safe.</summary>
/// <remarks>
/// The page has a line for each of <see cref="PeerTrust.Keys"/>: the member's id in hex, a space, and the key. A restored member adds the line
/// <c>backup PROOF</c>: see <see cref="RestoreSecret.Prove"/>.
/// </remarks>
/// <param name="getPage">Requests the page at a peer URL.</param>
/// <param name="backupSecret">Returns this member's secret of a restore.</param>
/// <param name="timeout">The time that a member has to answer.</param>
internal sealed class KeySurvey(Func<string, CancellationToken, Task<PeerPage>> getPage, Func<string> backupSecret, TimeSpan timeout, TimeProvider clock)
{
    public const string Path = "/kvactors/keys";

    private readonly ConcurrentDictionary<(NodeId Member, string Url), Lazy<Task>> _asking = new();
    private ImmutableDictionary<NodeId, KeyReport> _reports = [];

    /// <summary>The last answer from each member's URL.</summary>
    public ImmutableDictionary<NodeId, KeyReport> Reports => Volatile.Read(ref _reports);

    /// <summary>Returns the text of the page.</summary>
    /// <param name="ownKey">The fingerprint of this member's key.</param>
    public string Format(string ownKey, IEnumerable<MemberKey> keys) =>
        BackupLineOf(ownKey) + string.Concat(keys.Select(static known => $"{known.Member} {known.Key}\n"));

    /// <summary>Asks the members until a condition holds or all have answered. Callers share the requests in progress.</summary>
    /// <returns>Whether the condition holds.</returns>
    public async Task<bool> AskUntilAsync(IEnumerable<ClusterMember> members, Func<bool> condition, CancellationToken cancel)
    {
        var asked = members.SelectMany(static member => member.PeerUrls, (member, url) => Ask(member.Id, url)).ToList();
        await foreach (var _ in Task.WhenEach(asked).WithCancellation(cancel).ConfigureAwait(false))
        {
            if (condition())
            {
                return true;
            }
        }

        return condition();
    }

    private static ImmutableArray<MemberKey> Parse(string text)
    {
        var keys = ImmutableArray.CreateBuilder<MemberKey>();
        foreach (var line in text.Split('\n'))
        {
            if (line.Split(' ') is [var id, var key] && ulong.TryParse(id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var member))
            {
                keys.Add(new MemberKey(new NodeId(member), key));
            }
        }

        return keys.DrainToImmutable();
    }

    private static bool IsOlderReleaseAt(string url, KeyReport? report) => report is { Key.Length: 0 } && report.Url == url;

    private string BackupLineOf(string key) => RestoreSecret.Prove(backupSecret(), key) is { Length: > 0 } proof ? $"backup {proof}\n" : "";

    private bool ProvesBackup(PeerPage page)
    {
        var expected = Encoding.UTF8.GetBytes(BackupLineOf(page.Key));
        var given = Encoding.UTF8.GetBytes(page.Body).Take(expected.Length).ToArray();
        return page.Key.Length > 0 && expected.Length > 0 && CryptographicOperations.FixedTimeEquals(expected, given);
    }

    private Task Ask(NodeId member, string url) => _asking.GetOrAdd((member, url), _ => new Lazy<Task>(() => AskAsync(member, url))).Value;

    private async Task AskAsync(NodeId member, string url)
    {
        using var deadline = new CancellationTokenSource(timeout, clock);
        try
        {
            var page = await getPage(url, deadline.Token).ConfigureAwait(false);
            var isOlderRelease = page is { Key.Length: 0, Status: HttpStatusCode.NotFound };
            if (page.Key.Length > 0 || isOlderRelease)
            {
                var report = new KeyReport(url, page.Key, isOlderRelease ? [] : Parse(page.Body)) { HasBackup = ProvesBackup(page) };
                ImmutableInterlocked.Update(ref _reports, all => all.SetItem(member, report));
            }
        }
        catch (Exception silent) when (silent is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // Nothing vouches for an older release at a URL that does not answer. A key stays valid, because only its owner can prove it.
            ImmutableInterlocked.Update(ref _reports, all => IsOlderReleaseAt(url, all.GetValueOrDefault(member)) ? all.Remove(member) : all);
        }
        finally
        {
            _asking.TryRemove((member, url), out _);
        }
    }
}
