using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>The permission rules of sessions. A session belongs to the user who created it.</summary>
/// <remarks>
/// Other users need read permission for <c>consul/session/</c> to see it, and write permission to use or destroy it. A session that has no owner is
/// judged by its locks instead, so that its client keeps it through an update from 0.1.0, and when auth is enabled.
/// </remarks>
internal static class SessionAccess
{
    private static readonly KeyRange _values = KeyRange.Prefix(ConsulKeys.Kv), _sessions = KeyRange.Prefix(ConsulKeys.Session);

    /// <summary>Whether the caller may create sessions. It must be able to lock some key, or to manage all sessions.</summary>
    public static bool CanCreate(StoreView view) => view.Access.CanWriteAny(_values) || view.Access.CanWrite(_sessions.Key, _sessions.End);

    /// <summary>Whether a session appears in the caller's lists.</summary>
    public static bool CanSee(StoreView view, Session session) => IsOwner(view, session) || view.Access.CanRead(KeyOf(session));

    /// <summary>Whether the caller may renew a session. Without an owner its locks do not count, as another user could take a lock with it.</summary>
    public static bool CanRenew(StoreView view, Session session) => (session.Owner.Length == 0 && CanCreate(view)) || CanUse(view, session);

    /// <summary>Whether the caller may acquire locks with a session.</summary>
    public static bool CanUse(StoreView view, Session session) => IsOwner(view, session) || view.Access.CanWrite(KeyOf(session))
        || (session.Owner.Length == 0 && CanCreate(view) && WritableLocks(view, session).DefaultIfEmpty(true).Contains(true));

    /// <summary>Whether the caller may destroy a session, which releases all its locks.</summary>
    public static bool CanDestroy(StoreView view, Session session) => IsOwner(view, session) || view.Access.CanWrite(KeyOf(session))
        || (session.Owner.Length == 0 && CanCreate(view) && !WritableLocks(view, session).Contains(false));

    /// <summary>Lists the sessions that the caller may see, sorted by id.</summary>
    public static IEnumerable<Session> List(StoreView view) => Session.List(view.Kv).Where(session => CanSee(view, session));

    /// <summary>Finds a session that the caller may see or renew.</summary>
    public static Session? Find(StoreView view, string id) =>
        Session.Find(view.Kv, id) is { } session && (CanSee(view, session) || CanRenew(view, session)) ? session : null;

    /// <summary>The prefix of the keys that mark a user's sessions. They let an index follow these sessions alone, even after they have ended.</summary>
    public static byte[] MarkersOf(string user) => ConsulKeys.In(ConsulKeys.Owner, CatalogKeys.Escape(user) + "/");

    /// <summary>Enumerates the keys whose changes show the caller a change of one session, or of all sessions.</summary>
    public static IEnumerable<KeyRange> VisibleIn(StoreView view, KeyRange range)
    {
        if (!range.IsSingle)
        {
            return view.Access.ReadableIn(range).Append(KeyRange.Prefix(MarkersOf(view.User)));
        }

        var last = view.Kv.Versions(range.Key).FirstOrDefault(static version => !version.IsTombstone);
        return view.Access.CanRead(range.Key) || (last is not null && Session.Read(last) is { } session && CanRenew(view, session)) ? [range] : [];
    }

    /// <summary>Enumerates the keys that a session has locked, without a prefix.</summary>
    public static IEnumerable<byte[]> LockedBy(StoreRoot root, Session session) => root.LeaseKeys.KeysOf(session.Lease)
        .Where(static key => key.AsSpan().StartsWith(ConsulKeys.Lock))
        .Select(static key => ConsulKeys.NameIn(ConsulKeys.Lock, key).ToArray());

    private static IEnumerable<bool> WritableLocks(StoreView view, Session session) =>
        LockedBy(view.Root, session).Select(name => view.Access.CanWrite(ConsulKeys.In(ConsulKeys.Kv, name)));

    /// <summary>A user who may no longer create sessions loses its old ones too.</summary>
    private static bool IsOwner(StoreView view, Session session) => session.Owner.Length > 0 && session.Owner == view.User && CanCreate(view);

    private static byte[] KeyOf(Session session) => ConsulKeys.In(ConsulKeys.Session, session.Id);
}
