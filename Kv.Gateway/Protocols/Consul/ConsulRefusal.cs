using Kv.Actors.Model;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Consul;

/// <summary>A request that is refused, in Consul's words.</summary>
/// <param name="status">The HTTP status.</param>
/// <param name="text">The body, which is no JSON.</param>
internal sealed class ConsulRefusal(int status, string text) : Exception(text)
{
    private const string Denied = "Permission denied", UnknownToken = "ACL not found", NoLeader = "No cluster leader", TooMany = "rate limit exceeded";

    /// <summary>The HTTP status.</summary>
    public int Status => status;

    /// <summary>The answer.</summary>
    public ConsulAnswer Answer => ConsulAnswer.Text(status, Message);

    /// <summary>400.</summary>
    public static ConsulRefusal BadRequest(string text) => new(StatusCodes.Status400BadRequest, text);

    /// <summary>500, Consul's status for most mistakes of a client.</summary>
    public static ConsulRefusal Error(string text) => new(StatusCodes.Status500InternalServerError, text);

    /// <summary>413.</summary>
    public static ConsulRefusal TooLarge(string text) => new(StatusCodes.Status413RequestEntityTooLarge, text);

    /// <summary>The user has no right to do this, or there is no user.</summary>
    public static ConsulRefusal PermissionDenied() => new(StatusCodes.Status403Forbidden, Denied);

    /// <summary>Nobody has this token.</summary>
    public static ConsulRefusal NoSuchToken() => new(StatusCodes.Status403Forbidden, UnknownToken);

    /// <summary>Consul's status and text for an error of the store, and this service's own where Consul has none.</summary>
    public static ConsulRefusal Of(KvError error) => error switch
    {
        KvError.PermissionDenied or KvError.UserEmpty or KvError.AuthOldRevision => PermissionDenied(),
        KvError.InvalidAuthToken => NoSuchToken(),
        KvError.NoLeader or KvError.LeaderChanged or KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost or KvError.DeadlineExceeded
            or KvError.ProposalDropped => Error(NoLeader),
        KvError.RequestTooManyRequests => new ConsulRefusal(StatusCodes.Status429TooManyRequests, TooMany),
        KvError.RequestTooLarge => TooLarge(ErrorMap.Text(error)),
        _ => Error(ErrorMap.Text(error)),
    };
}
