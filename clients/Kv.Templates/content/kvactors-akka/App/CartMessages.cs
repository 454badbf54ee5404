namespace KvActors.Starter;

/// <summary>A message for one cart. Sharding routes it by the id.</summary>
public interface ICartCommand
{
    string CartId { get; }
}

/// <summary>Adds an item, unless the cart has it already. The cart answers with <see cref="CartContents"/> once the change is stored.</summary>
public sealed record AddItem(string CartId, string Item) : ICartCommand;

/// <summary>Asks for <see cref="CartContents"/>.</summary>
public sealed record GetCart(string CartId) : ICartCommand;

/// <summary>The items of a cart, in the order in which they were added.</summary>
/// <remarks>Declare lists in messages and events as arrays or <see cref="List{T}"/>, so that the JSON serializer can read them back.</remarks>
public sealed record CartContents(string[] Items);

/// <summary>The stored event.</summary>
public sealed record ItemAdded(string Item);
