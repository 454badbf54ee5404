using System.Globalization;
using Kv.Gateway.Config;

namespace Kv.Gateway.V2;

/// <summary>A validated request to the v2 key tree.</summary>
internal sealed record V2Request
{
    /// <summary>Most parts of a path: each is two levels of a recursive answer, and JSON is written to a thousand.</summary>
    private const int MaxParts = 400;

    /// <summary>GET, HEAD, PUT, POST or DELETE.</summary>
    public required string Method { get; init; }

    /// <summary>The node, with a slash in front and none at the end.</summary>
    public required string Path { get; init; }

    /// <summary>The new value of a file.</summary>
    public string Value { get; init; } = "";

    /// <summary>Seconds to live; null for no end.</summary>
    public uint? TtlSeconds { get; init; }

    public bool IsDirectory { get; init; }

    public bool IsRecursive { get; init; }

    /// <summary>Whether a read has to see every write answered before.</summary>
    public bool IsQuorum { get; init; }

    public bool IsWait { get; init; }

    /// <summary>First index waited for; 0 for whatever comes.</summary>
    public long WaitIndex { get; init; }

    /// <summary>Whether a wait continues after the first event.</summary>
    public bool IsStream { get; init; }

    /// <summary>Whether the node has to exist, or must not; null for either.</summary>
    public bool? MustExist { get; init; }

    /// <summary>The value that the file must have; null for any.</summary>
    public string? PreviousValue { get; init; }

    /// <summary>Index of the file's last change that is expected; 0 for any.</summary>
    public long PreviousIndex { get; init; }

    /// <summary>Whether only the time to live changes.</summary>
    public bool IsRefresh { get; init; }

    /// <summary>Whether the answer leaves the node out.</summary>
    public bool IsBrief { get; init; }

    /// <summary>Whether the file is compared before it is changed.</summary>
    public bool IsCompare => PreviousValue is not null || PreviousIndex > 0;

    /// <summary>Reads the parameters.</summary>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">Behind <c>/v2/keys</c>.</param>
    /// <param name="field">A parameter by its name; null if it was not given.</param>
    /// <exception cref="V2Refusal">One is not what it should be.</exception>
    public static V2Request Read(string method, string path, Func<string, string?> field)
    {
        var value = field("value") ?? "";
        if (field("prevValue") is "")
        {
            throw new V2Refusal(V2Refusal.NoPreviousValue, "\"prevValue\" cannot be empty");
        }

        if (path.Count('/') > MaxParts)
        {
            throw new V2Refusal(V2Refusal.InvalidField, $"a path has at most {MaxParts} parts");
        }

        var request = new V2Request
        {
            Method = method,
            Path = "/" + path.Trim('/'),
            PreviousIndex = Index("prevIndex"),
            WaitIndex = Index("waitIndex"),
            IsRecursive = Bool("recursive"),
            IsQuorum = Bool("quorum"),
            IsWait = Bool("wait"),
            IsDirectory = Bool("dir"),
            IsStream = Bool("stream"),
            IsBrief = Bool("noValueOnSuccess"),
            IsRefresh = Bool("refresh"),
            Value = value,
            PreviousValue = field("prevValue"),
            MustExist = field("prevExist") is not { } exist ? null : FlagText.Bool(exist) ?? throw new V2Refusal(V2Refusal.InvalidField, "invalid value for prevExist"),
            TtlSeconds = field("ttl") is not { Length: > 0 } ttl ? null
                : uint.TryParse(ttl, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) ? seconds
                : throw new V2Refusal(V2Refusal.NoTtlNumber, "invalid value for \"ttl\""),
        };
        _ = Bool("sorted");                                    // lists are always sorted
        return request switch
        {
            { IsWait: true, Method: not ("GET" or "HEAD") } => throw new V2Refusal(V2Refusal.InvalidField, "\"wait\" can only be used with GET requests"),
            { IsRefresh: true, Value.Length: > 0 } => throw new V2Refusal(V2Refusal.ValueOnRefresh, "A value was provided on a refresh"),
            { IsRefresh: true, TtlSeconds: null } => throw new V2Refusal(V2Refusal.NoTtlOnRefresh, "No TTL value set"),
            _ => request,
        };

        bool Bool(string name) => field(name) is { } text && (FlagText.Bool(text) ?? throw new V2Refusal(V2Refusal.InvalidField, $"invalid value for \"{name}\""));

        long Index(string name) => field(name) is not { } text ? 0
            : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index
            : throw new V2Refusal(V2Refusal.NoIndexNumber, $"invalid value for \"{name}\"");
    }
}
