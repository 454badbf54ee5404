using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Ends a request with an error response that has Consul's status and text.</summary>
/// <param name="text">The body, in plain text.</param>
internal sealed class ConsulRefusal(int status, string text) : Exception(text)
{
    private const string Denied = "Permission denied", UnknownToken = "ACL not found", NoLeader = "No cluster leader", TooMany = "rate limit exceeded";

    public int Status => status;

    public ConsulAnswer Answer => ConsulAnswer.Text(status, Message);

    public static ConsulRefusal BadRequest(string text) => new(StatusCodes.Status400BadRequest, text);

    /// <summary>500, which Consul returns for most client errors.</summary>
    public static ConsulRefusal Error(string text) => new(StatusCodes.Status500InternalServerError, text);

    public static ConsulRefusal TooLarge(string text) => new(StatusCodes.Status413RequestEntityTooLarge, text);

    /// <summary>403: the user lacks a permission, or the request has no user.</summary>
    public static ConsulRefusal PermissionDenied() => new(StatusCodes.Status403Forbidden, Denied);

    /// <summary>Maps an error of the adapter to Consul's status and text.</summary>
    public static ConsulRefusal Of(AdapterError error) => error switch
    {
        StoreError store => Of(store.Code),
        ConsulError { Kind: ConsulErrorKind.NotFound } missing => new ConsulRefusal(StatusCodes.Status404NotFound, missing.Text),
        ConsulError { Kind: ConsulErrorKind.BadRequest } wrong => BadRequest(wrong.Text),
        ConsulError other => Error(other.Text),
        _ => throw new ArgumentException($"{error} is not an error of Consul's adapter", nameof(error)),
    };

    /// <summary>Maps an error of the store. An error that Consul does not have keeps etcd's text.</summary>
    public static ConsulRefusal Of(KvError error) => error switch
    {
        KvError.PermissionDenied or KvError.UserEmpty or KvError.AuthOldRevision => PermissionDenied(),
        KvError.InvalidAuthToken or KvError.AuthFailed => new ConsulRefusal(StatusCodes.Status403Forbidden, UnknownToken),
        KvError.NoLeader or KvError.LeaderChanged or KvError.Timeout or KvError.TimeoutDueToLeaderFail
            or KvError.TimeoutDueToConnectionLost or KvError.DeadlineExceeded
            or KvError.ProposalDropped => Error(NoLeader),
        KvError.RequestTooManyRequests => new ConsulRefusal(StatusCodes.Status429TooManyRequests, TooMany),
        KvError.TooManyLeases => new ConsulRefusal(StatusCodes.Status429TooManyRequests, ErrorMap.Text(error)),
        KvError.RequestTooLarge => TooLarge(ErrorMap.Text(error)),
        _ => Error(ErrorMap.Text(error)),
    };
}
