using System.Collections.Immutable;
using Kv.Gateway.Http;

namespace Kv.Gateway.Peers;

/// <summary>The reasons that other members have given for their exits, which <c>status</c> shows until they are back. Thread-safe.</summary>
/// <remarks>A member that cannot start may not know its id. So a notice has its peer URLs on the first line, and the reason after that.</remarks>
internal sealed class ExitNotices(TimeProvider clock)
{
    public const string Path = "/kvactors/exit";

    private const int MaxNotices = 16, MaxLength = 2000;

    /// <summary>A member may give its reason before its connections are seen to end.</summary>
    private static readonly TimeSpan _disconnectTime = TimeSpan.FromSeconds(2);

    /// <summary>Kubernetes waits up to five minutes between two starts.</summary>
    private static readonly TimeSpan _strayTime = TimeSpan.FromMinutes(6);

    private ImmutableArray<Notice> _notices = [];

    /// <summary>Returns the body of a notice.</summary>
    public static string Format(IEnumerable<string> peerUrls, string reason) => $"{string.Join(',', peerUrls)}\n{reason}";

    public async Task ReceiveAsync(HttpContext context)
    {
        using var reader = new StreamReader(context.Request.Body);
        var text = new char[MaxLength];
        var length = await reader.ReadBlockAsync(text, context.RequestAborted).ConfigureAwait(false);
        if (!HttpMethods.IsPost(context.Request.Method) || !TryAdd(new string(text, 0, length)))
        {
            const string Usage = "POST the peer URLs and the reason, each on a line\n";
            await TextResponses.Write(context, StatusCodes.Status400BadRequest, TextResponses.Text, Usage, noSniff: true).ConfigureAwait(false);
        }
    }

    /// <summary>Replaces a member's notice; false if the text is not one.</summary>
    public bool TryAdd(string text)
    {
        if (text.Split('\n', 2) is not [{ Length: > 0 } urls, { Length: > 0 } reason])
        {
            return false;
        }

        var notice = new Notice(urls.Split(','), reason.ReplaceLineEndings(" "), clock.GetTimestamp());
        ImmutableInterlocked.Update(ref _notices, all => [.. all.Where(old => !old.IsOf(notice.PeerUrls)).TakeLast(MaxNotices - 1), notice]);
        return true;
    }

    /// <summary>Returns a member's last reason and its age; null without one.</summary>
    public (string Reason, TimeSpan Age)? Find(IReadOnlyList<string> peerUrls) =>
        _notices.LastOrDefault(notice => notice.IsOf(peerUrls)) is { } last ? (last.Reason, clock.GetElapsedTime(last.At)) : null;

    /// <summary>Returns the URLs and the reason of a process that has just exited, and has no member's URL; null without one.</summary>
    public string? FindStray(IReadOnlyList<string> urlsOfMembers)
    {
        var stray = _notices.LastOrDefault(notice => !notice.IsOf(urlsOfMembers) && clock.GetElapsedTime(notice.At) < _strayTime);
        return stray is null ? null : $"{string.Join(',', stray.PeerUrls)}: {stray.Reason}";
    }

    /// <summary>Drops the notice of a member that is connected: it is back, or the notice came from a second process.</summary>
    public void Forget(IReadOnlyList<string> peerUrls, TimeSpan connectedFor)
    {
        var maxAge = connectedFor < _disconnectTime ? connectedFor : _disconnectTime;
        ImmutableInterlocked.Update(ref _notices, all => all.RemoveAll(notice => notice.IsOf(peerUrls) && clock.GetElapsedTime(notice.At) > maxAge));
    }

    private sealed record Notice(string[] PeerUrls, string Reason, long At)
    {
        public bool IsOf(IReadOnlyList<string> peerUrls) => PeerUrls.Any(peerUrls.Contains);
    }
}
